// Package worker finds and starts clworker, the program that does the daemon's slow and risky work: backups, rescue
// systems, updates of AIX, mail and webhooks. The libraries for that work are then not part of the process that renews
// the lease, and a crash or a hanging disk costs one job.
//
// The daemon gives clworker an order in JSON on its standard input, so no secret shows in the list of processes. The
// orders are defined in the package orders, and the other packages below this one carry them out. The daemon must not
// import those.
//
// A package upgrade replaces both programs under a running daemon, so each order carries a Version.
package worker
