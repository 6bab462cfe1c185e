// Package lease holds the arithmetic by which a node may hold resources, and by which a leader may declare a silent
// node's resources free: the timing inequality, the profiles, the validator that refuses unsafe timings, and the
// leader's ledger of grants.
//
// It promises nothing about liveness and reads no clock: the caller passes every time as an Instant. All of Holdfast's
// safety arithmetic is here, so that there is one place to check.
//
// Why two nodes cannot hold one group by time alone. A node pets its watchdog only under a grant; the grant answers a
// request whose time t_req the node's own deadman read before sending; the pet happens before t_req + A + p (an
// absolute timer kills the deadman otherwise); so the watchdog has fired by t_req + A + p + W, and R later the node has
// no side effect. The leader counts from t0, an instant on its own clock that is later than every t_req that any leader
// can have granted: after its own last grant to that incarnation, and after the first commit of its own term (a quorum
// that confirms an older leader's term after that commit does not exist, because it would intersect the quorum that
// accepted the commit). An earlier instant may replace that commit: the last at which any voter of a majority that is
// already in the new term can have confirmed an older one (Grantor.T0). Two clocks whose rates differ by at most Rho
// measure these two intervals, which gives Expiry.
//
// The quorums intersect in voters that have not forgotten, because a restarted one counts only once it is admitted (package
// era).
//
// Why a driver's habits change nothing of this. A device whose pets wait in the kernel, or whose clock is slow, fires up
// to its Slack after W. The node adds that to R in its Armed fact, which is all that a leader of any release goes by.
//
// Why a late grant changes nothing of this. The leader relies only on the sum: the watchdog has fired by
// t_req + A + p + W. For a grant that is older than A the deadman moves k whole seconds (Lateness) from one term to
// another: it pets before t_req + A + k + p, under the same absolute timer, with the timeout W - k. A device that counts
// its timeout twice fires even earlier. L_soft and L_hard count from t_req, however long the grant travelled. So the
// Armed fact and the proof stay as they are, and a leader need not know whether a deadman takes late grants.
//
// # The tolerance T
//
// lease.Choice lays T over the profile, and single timings over both. state.Timings gives a node's timings from the log
// alone, so all nodes agree.
//
// With a watchdog only, L_soft is T + Renew + 0.4 s, and the watchdog's timeout W is L_soft + 1.1 s (careful: 4.1 s).
// With power switches, L_soft is max(T, 30 s) + 3 s, and W is L_soft + 5 s. W is rounded up to seconds and is at most
// 10 min, and L_hard is W - 0.1 s. Without a fence device, another node may start a silent node's groups max_age + W +
// "residue" + "margin" after its last possible lease. Holdfast adds 0.2 % for the speed of clocks, and uses the timeout
// that the device really has.
//
// These rules go with it:
//
//   - A lease is short only where time is the proof. If every node has a power switch, it is the fallback, and lasts
//     through 30 s without a majority.
//   - The profiles keep their own values, and Validate its rules. Otherwise an upgraded daemon would refuse the file
//     with the settings of its armed deadman.
//   - Timings that were not set are fitted around those that were. The default T gives way if it would make a valid
//     definition invalid, or its lease shorter.
//   - A long lease does not extend how long a status counts as fresh (Params.Stale).
//
// # Locks
//
// An idle node has no Armed fact, and if it is cut off it never learns of a shorter lease. Each lock session therefore
// carries its own limit, committed when it opens. The node gives the session up by that limit or sooner, and the leader
// waits by it. A limit that never changes cannot be missed, and needs no second protocol of numbered facts. The price:
// a session gains nothing from a longer lease that comes later, such as a migration's.
//
// # Timeouts and intervals
//
// Raft's heartbeat, election and leader lease are 500 ms each (fast 300 ms, careful 1 s); safety does not depend on
// them. A lease request, its round and their connections wait 0.6 L_hard for an answer, at most 30 s and at least A. A
// leader without answers keeps its term for half of that; with a repository voter on another node, only for the
// measured round trip. A TLS handshake gets a quarter of that, at least 1.5 s, and the called side waits twice the time
// for an answer, at least 3 s. A slow path adds 1.5 measured round trips for each one that is needed, also to
// connections, elections, probes and reports.
package lease
