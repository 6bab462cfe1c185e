// Package member gives the parts of the daemon their only access to the log, the other nodes and the loop. Each part is
// a package below pkg/daemon, constructed with a *Member and with small interfaces to the other parts that it needs.
//
// # What a part gets
//
// No part imports pkg/daemon. A part gets what it needs in three ways:
//
//   - Member (pkg/daemon/member) is this node's place in the cluster: the log, calls to other nodes, the loop, and known
//     failures. pkg/daemon/member/membertest makes small clusters for tests.
//   - Shared facts (pkg/daemon/member/shared.go), such as the incarnation and the lease, have one writer each and any
//     number of readers.
//   - Needs is the part's struct of small named interfaces, which it declares itself and other parts implement. A few
//     parts also import another's types or helpers.
//
// # Rules for goroutines
//
//   - The loop waits only for its mailbox and its timer. Everything that can take time runs beside it, and it never
//     calls a feature.
//   - Only the loop touches the loop's state (loopState in pkg/daemon/loop.go, the plain fields of member.Shared, and
//     fields whose comments say so).
//   - A part of the daemon starts its work with `Go` of pkg/daemon/member. The context of that work ends when the daemon
//     ends, and Close waits for the work. `close` in pkg/daemon/member.go shows the order in which everything ends.
//   - A feature's goroutines come from `Go` too, or first defer Member.Recover, so that a panic stops only the feature.
//     Calls into a feature go through member.Guard.
//   - Results come back as functions, through OnLoop.
//   - Work that only a leader may do uses the context of the leader's term, which ends with the term.
//   - A callback under another package's lock only hands a function to the loop. It does not wait and takes no other
//     lock.
//   - Nobody waits for a call that can hang for ever, such as opening a volume whose storage server has failed. Such a
//     call has a goroutine of its own, and the caller waits with a time limit.
//   - The loop, leases, heartbeats and the status touch no file, and take no mutex that a writer of a file holds. Logs
//     go through a logfile.Queue. Save of pkg/daemon/member stores a file beside the loop, in order.
//   - Programs start with the runner or host.Start, never with Start, Run or Output of os/exec. With those, on
//     Linux, a stalled disk stops every goroutine at the next garbage collection.
//   - Work on resources takes its time limit from stall.WithTimeout. No lease and no proof may depend on such a limit.
//
// # Goroutines that run all the time
//
// `start` in pkg/daemon/member.go starts these, directly or through the Start of a part:
//
//   - pkg/daemon, runLoop: makes all decisions of the daemon (waits for functions that others hand over, one timer).
//   - pkg/daemon/liveness/arming, `keep`: keeps the connection to the deadman, and takes its lease requests (waits for the
//     deadman's socket).
//   - pkg/daemon/liveness/arming, `run` of the guard (started by `keep`): resets the node if the lease is over and the deadman
//     has not done so (waits for a timer).
//   - pkg/daemon, Run of Pulse: on a witness, instead of the two above: makes its lease requests (waits for a
//     timer).
//   - pkg/daemon, watchLeadership: takes each term in which this node leads (waits for the log).
//   - pkg/daemon/membership/repodisk, keepVoter: starts, stops and moves the voter's process (waits for a timer, the process).
//   - pkg/daemon/membership/repodisk, keepDisk: writes this node's heartbeat and mail to the volume, and reads those of the others
//     (waits for the volume, with a time limit).
//   - pkg/daemon/membership/repodisk, Follow of Hearsay: on a witness, instead of the two above: asks the leader about the volume
//     (waits for a timer, the leader).
//   - pkg/daemon/node/diskspace, Keep: watches the free space of the state directory (waits for a timer).
//   - pkg/daemon/node/salvage, Follow and HandOver: with a damaged state directory: get the state from other members, and
//     move the groups away (waits for a timer, the leader).
//   - pkg/daemon/groups/load, `keep`: measures load for groups with dynamic node priority (waits for a timer, scripts).
//   - pkg/daemon/groups, `watch` of Losses, and two hearChanges: look for resources that are missing or should not be
//     here (waits for a timer, the kernel).
//   - pkg/daemon/network/interfaces, `watch`: follows the interfaces, and routes around a failed one (waits for the kernel, a timer).
//   - pkg/daemon/network/interfaces, `probe`: probes the networks' targets (waits for a timer, sockets).
//   - pkg/daemon/network/prober, Keep: sends the probes that are due; each ping and connection has a goroutine (waits
//     for a timer, an overdue call).
//   - pkg/daemon/network/quality, pkg/daemon/network/quality, Keep: judge the prober's table, and ask other nodes for their figures (waits for
//     a timer).
//   - pkg/daemon/groups/conditions, one for each condition: runs its checks, and hands the results to the loop (waits for a
//     timer, programs, the end of a process).
//   - pkg/daemon/groups/connections, `watch`: lists clients' connections while this node has service IPs (waits for a timer,
//     the kernel).
//   - pkg/daemon/checks/readiness, two checkers: make the quick checks of a standby, and those that run agents or the volume
//     manager. A check that is stuck is left behind (waits for a timer, programs).
//   - pkg/daemon/groups/resources, WatchData: reports the data that this node's groups serve (waits for the view, a disk or the leader).
//   - pkg/daemon/groups/resources, WatchNames: reports device names that have moved (waits for a timer).
//   - pkg/daemon/admin/locks, keepLocks: watches the lock sessions of this node's clients (waits for a timer, the log).
//   - pkg/daemon/groups/events, keepUserEvents: checks the conditions of user-defined events (waits for a timer, programs).
//   - pkg/daemon/failover/fencing, watchFaults: checks fence devices, and learns their agents and addresses before a fencing
//     needs them (waits for a timer, programs).
//   - pkg/daemon/admin/inspect, KeepVerifying: on the leader: looks for drift, and runs the daily verification (waits for a
//     timer, calls).
//   - pkg/daemon/admin/record, Run: records when each group serves (waits for the status, a timer).
//   - pkg/daemon/admin/cspoc, KeepCollections: on the leader: keeps file collections the same on all nodes (waits for a timer,
//     calls).
//   - pkg/daemon/feature/notifier, `follow`, and Run of the dispatcher in pkg/maintenance/notify: queue new events; on the leader, send
//     notifications (waits for the log, a timer).
//   - pkg/daemon/feature/backup, a loop around `pass`, and listeners for stores on nodes: on the leader, starts the jobs that
//     are due (waits for a timer, calls).
//   - pkg/daemon/feature/update, a loop around `pass`: takes the next step of a rolling update (waits for a timer, calls).
//   - pkg/daemon/feature, one for each Cleaner: cleans up after its feature has stopped (waits for the failure).
//
// Run in pkg/daemon/agent.go also starts KeepOutputs of pkg/daemon/node/diskspace, which limits the output files of
// applications, and the API's listeners. Both exist without a cluster, too.
//
// # Goroutines that start when there is work
//
//   - pkg/daemon/liveness/grants: `carry`: brings a lease request to the leader, and the grant back (one for each request; waits
//     for calls, at most the request's maximum age).
//   - pkg/daemon/liveness/heartbeat: `look`: asks a silent node directly (one for each node; waits for a call, at most a quarter
//     of `silence`).
//   - pkg/daemon/liveness/heartbeat: askJudges: asks the other voters whether they hear the leader (one, and one for each voter;
//     waits for calls, at most a quarter of `silence`).
//   - pkg/daemon/failover/decisions: `propose`: commits the leader's decisions (one, and one for each decision; waits for the
//     log).
//   - pkg/daemon/member: Once, Submit, Note: bring facts of this node into the log (one for each fact, and a second that
//     tries the mail for a report on a group; one for all notes; waits for calls, at most 3 s for a fact).
//   - pkg/daemon/groups: start, stop or probe a group (at most one for each group; waits for executors).
//   - pkg/daemon/groups: watch a volume group (one for each volume group in use; waits for LVM or `lsvg`).
//   - pkg/daemon/groups/events: run the commands of events, one after another (one for each queue of commands; waits for
//     programs).
//   - pkg/daemon/failover/fencing: switch a node off; check a fence device; register with the disks (one for each; waits for the
//     fence device).
//   - pkg/daemon/membership/keys: renew a certificate; one step of replacing the CA (one for each; waits for calls, the disk).
//   - pkg/daemon/network/interfaces: ask neighbours on a network (one for each network, and one for each interface; waits for sockets,
//     calls).
//   - pkg/daemon/admin/cspoc: run an operation on several nodes (at most 8, and one for each node in it; at most 16 free
//     commands on this node; waits for calls, programs).
//   - pkg/daemon/node/breakglass: write what a start without a cluster needs to know (one; waits for the disk).
//   - pkg/daemon/groups/connections: tell standbys about connections; reset them after a takeover (one for each address and
//     standby; one for each address acquired; waits for calls, sockets).
//   - pkg/daemon/feature/backup, pkg/daemon/feature/rebuild: run a job or a network boot (a few for each; waits for `clworker`).
//   - pkg/maintenance/notify: notify by one method; save the queue (one for each method; one; waits for receivers, the disk).
//   - pkg/daemon/member: Save: stores the history, the members, the timings and other small files (one for each file;
//     waits for the disk).
//   - pkg/util/logfile: writes a queue (one for each log; waits for the disk, the journal).
//   - pkg/platform/iostall: tests disks; counts a time limit (one for the node and one for each application; one for each limit
//     that is half used; waits for the disks, a timer).
//
// A call of the API or of another node runs in its own goroutine. It can wait there for news, for example until a lock
// is free.
//
// # Goroutines of other packages
//
// The owner closes each of these, and waits for its goroutines:
//
//   - pkg/quorum/consensus: those of hashicorp/raft; watchLeadership; keepChecking (the idle store); on a leader `beat`
//     (heartbeats), standDown (gives the lead away if nothing can be committed), one for each follower that is told of
//     commits, and one for each round that confirms the term.
//   - pkg/quorum/peer: one for each listener and connection; workers that answer calls; one for each node that is reached
//     through another node; one for each line that is lent; one for each call by datagram.
//   - pkg/quorum/gossip: those of memberlist; one for each network; one that delivers events.
//   - pkg/resource/monitor: one for each monitored application, one for each monitor, one for each watched process.
//   - pkg/resource/executor: those that wait for a program and read its output; repeated announcements of an address.
//
// pkg/daemon/apiserver is different: closing it ends all connections, but does not wait for their goroutines.
//
// # Goroutines of other processes
//
//   - `cldeadman`: one loop pets the watchdog and serves the daemon. Messages and answers that could block it have
//     short goroutines of their own.
//   - `clworker`: those of one order: a backup, a rescue system, an AIX update, a mail or a webhook. `clworker look`
//     has one for each open call.
//   - `clstrmgrd voter`: a raft server on the repository volume; one that writes its claim, one that follows the
//     daemon.
//   - `clstrmgrd break-glass`: the command itself, without a loop; one reads the operator's answers.
package member
