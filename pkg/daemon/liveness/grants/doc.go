// Package grants renews leases. It carries the requests of this node's deadman to the leader and, on the leader,
// decides on the requests of all nodes.
//
// # Slow is not dead
//
// A backup that fills a link delays every packet and loses none. The start of such a delay looks like a cut, and
// afterwards a new connection or an election takes many round trips, more than a short lease lasts. So the cluster
// keeps what it has: its connections, its leader and its open requests. It looks for something better beside them, as
// quickly as it would after a crash.
//
// pkg/model/lease/limits.go derives the waits. Those that must outlast the start of a delay follow the lease, and so the
// tolerance. Those that can be repeated stay short, and grow by the measured round trip. None of this is stored or
// sent.
//
// The connection for leases and confirmations stays in use while it is silent, and new attempts run beside it. A queue
// answers older traffic first, so an attempt that overtakes the connection shows that it is dead. The round trip comes
// from single packets (package linktable).
//
// A request goes to the likeliest leader, then also to the others, and is never withdrawn. After a pause of the machine
// it waits for the loop's next pass, so the limit for a hung loop need not grow.
//
// # Timeouts and intervals
//
// A lease is requested every 0.96 renew, and the leader waits up to 4 ms to batch requests. The loop counts as hung
// after 2 s, until its next pass.
package grants
