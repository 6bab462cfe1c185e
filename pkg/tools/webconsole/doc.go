// Package webconsole shows clusters in a browser: whether the services run, what is wrong, why, and the next command. It serves pages on
// the caller's own machine, with the caller's own access, and starts operations after a page has shown what they will do.
//
// One goroutine for each cluster follows its status (follow.go), however many pages are open. A page is a list of parts, each the result of
// a template (pages.go). A browser loads them once, and then hears of each part that changes; without JavaScript it loads the page again.
// What the status does not have (settings, backups, the timeline) is asked for once for all pages (memo.go).
// Who may see the pages is decided in one place (gate.go).
//
// A shared console (shared.go) serves the same pages over TLS to people who have logged in with a link (login.go). Each
// of them has a console of their own, which calls the cluster with their secret (visit.go).
//
// The console judges nothing. Verdicts and their words come from pkg/check/health and pkg/tools/overview, and the operations on offer from
// the gate (action.go). A change of the definition is one of clmgr's forms (form.go), and runs as clmgr's own command (edit.go).
// Each plan has a ticket with what its page has shown (operate.go), and is carried out once (dispatcher.go).
//
// Everything that a cluster says is only text here: html/template escapes it, nothing else makes HTML, and what controls a terminal or turns
// the direction of writing is replaced in the finished page.
//
// # Logins of a shared console
//
// A node checks the list of clients at every call. A shared console passes on the person's cookie, and the node checks
// that too. The cluster stores only digests of the links and cookies, and the console stores nothing. So a link works
// once, even with several consoles.
//
// Wrong links and cookies cause at most 16 calls a second at the nodes, and no entries in the cluster's log. For each
// login in use, the console asks a node one question at a time.
//
// Browsers need TLS 1.2 or newer. A cluster can have 256 clients, and each login counts as one.
package webconsole
