// Package feature is the one door between the daemon's core and its features: backup, update, rebuild and notifier. The
// core knows features only through a Set, and a feature knows the core only through its Env.
//
// A panic in a feature, or an error while it opens, stops that feature on this node until the daemon restarts. Groups
// and leases are not affected. The stack goes to the log, a concern tells all nodes, and the feature's calls fail with
// an error that names the remedy. Three rules make this hold:
//
//   - The loop and the log's goroutine never call a feature. Features watch Member.News instead.
//   - Every other call into a feature, also from another feature, goes through member.Guard.
//   - A feature's goroutines come from Member.Go, or begin with a deferred Member.Recover. test/arch checks this.
//
// A stopped feature is not restarted automatically, and its node keeps the leadership: the same bug would most likely
// stop the feature again, on one node after the other. Go cannot recover from a stack overflow, a concurrent map write
// or a lack of memory, so those still end the daemon.
//
// No lease may depend on a feature. So features keep their records outside the log (package ledger), and their heavy
// work runs in clworker (package worker). Because the loop never calls a feature, a mutex that a panic has left locked
// blocks nothing in the core.
package feature
