// Package peer carries what nodes of one cluster say to each other: one TLS 1.3 listener per address, shared by several kinds of
// traffic that the handshake (ALPN) tells apart.
//
//	holdfast-raft/1   streams for the replicated log, handed out as a net.Listener
//	holdfast-peer/1   framed calls (Handle, Call), multiplexed over one lasting connection per direction and pair of nodes, and over a
//	                  second one for those that others wait for (SetQuick)
//	holdfast-relay/1  a connection to another member, passed on for one that cannot reach it itself (relay.go, lines.go)
//	holdfast-bulk/1   one stream with the image of a backup (bulk.go)
//	h2, http/1.1      the API for clients that are no nodes, handed out as a net.Listener
//	holdfast-join/1   one request of a node that has no certificate yet; rate limited, small, short
//
// From a cluster's second epoch on the first four carry its number in their names, so that members of two epochs have no connection;
// holdfast-epoch/1 tells them so (see epoch.go).
//
// The first four need the certificate of a present member, the API that of a client which the cluster has let in, and neither is good for the
// other. A client's connections are closed when it is deleted (see CheckClients), and a member's connections are closed when it is removed (see
// CheckMembers). A frame or a connection proves who sent it, nothing more: that a node is heard is a hint for the detector, and
// that it is not heard proves nothing.
//
// Calls are at most once. ErrUnreachable means that the request never left; every other failure, the context's end included,
// leaves it unknown whether the other side served it. Nothing is sent twice. There is no flow control beyond fixed bounds, and
// no order between calls. The one exception: while a way loses packets, quick calls are repeated by
// datagram (lossy.go).
//
// # Noticing a dead path
//
// TCP forgives silence for minutes. Here a connection is given up when calls wait and nothing at all came back for
// StallTimeout, although the other side's reader answers pings whatever its handlers do.
// Long before that, after MoveAfter, another address of the node is tried, and the
// link moves there when it answers and the old connection is silent still; the last of all ways leads through another member. A link that was
// used lately is dialled again at once and then at least every half second, each time by a new connection attempt, because the kernel's own
// repetitions of a lost SYN come ever later. A request on an idle connection waits for the answer to a ping (idle.go).
//
// # Bearing a slow path
//
// The start of a delay looks like a cut. So the connection for quick calls stays in use until a new attempt has overtaken
// it, or lease.Limits.Answer is over. The measured round trip lengthens the other limits (roundtrip.go).
//
// # Timeouts and intervals
//
// Connecting gets 300 ms, and 1 s of silence leads to a new connection. Relaying through another node begins after 0.4
// silence, at least 250 ms, or in the background after a refusal. Direct retries back off from 250 ms to 2 s.
package peer
