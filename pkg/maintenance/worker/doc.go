// Package worker finds and starts clworker, the program that does the daemon's slow and risky work: backups, rescue
// systems, updates of AIX, mail and webhooks. The libraries for that work are then not part of the process that renews
// the lease, and a crash or a hanging disk costs one job.
//
// The daemon gives clworker an order in JSON on its standard input, so no secret shows in the list of processes. The
// orders are defined in the package orders, and the other packages below this one carry them out. The daemon must not
// import those.
//
// A package upgrade replaces both programs under a running daemon, so each order carries a Version.
//
// The repository voter and the limiter of applications' output stay in clstrmgrd, because votes and groups must not
// depend on clworker.
//
// Each mail and webhook is sent by a `clworker` process of its own, at most 8 at once. The queue is in
// notifications.json. Mail and webhooks wait while the leader's disk with Holdfast's programs hangs. A login at a mail
// server needs TLS, and uses PLAIN or LOGIN, or otherwise SCRAM, NTLM or CRAM-MD5.
package worker
