// Package interfaces tracks which of this node's interfaces work on each network, from the system's link state and from the
// neighbours that they hear. It steers routes around a failed interface, and passes its findings to the work on groups.
//
// The swap of an address is in pkg/daemon/groups/swap.go, and the routes are in pkg/resource/linux. On AIX an address
// chooses its interface when it is acquired, but does not leave a failed one. Bonding remains better where the switches
// allow it.
//
// # When an interface has failed
//
// An interface has certainly failed when it is gone, down or without a carrier, or has lacked the node's own address
// for a second.
//
// Silence is ambiguous, because the other side may be dead. Each interface probes the other members and the network's
// targets: its probe_targets, or else the default gateways. It has failed if three probes in a row go unanswered while
// another local interface on the network gets answers, and recovers after two answers. Probes are ARP or neighbour
// solicitations, which bypass routing. They come from a fixed address if there is one, because a booting router would
// take an anonymous probe for a rival and give up its own address.
//
// # When a node has lost a network
//
// A node has lost a network when all its interfaces there have failed, or when another node, asked over any network, is
// better off:
//
//   - this node gets no answer at all, and the other gets one from a third party, which may be the default gateway; or
//   - the probe_targets answer the other, but not this node. A default gateway does not count here, because nobody has
//     said that the service needs it.
//
// This must last for the tolerance, at least 3 s, at several probes a second. The others are asked only at the
// beginning and the end, because their probes would use up a rate-limited router's answers. Then this node probes three
// more times, because their news is newer than its own. A switch or router that fails for all nodes moves no group, and
// a node takes a lost network back when all others are dead.
//
// An idle node probes its probe_targets, and the gateway while a repository volume votes or only two nodes are left
// beside one. A gateway counts only if it has answered before a cut, so these probes begin before the volume has its
// vote. Otherwise a node sends none of them while it hears another member. docs/design/safety.md covers two nodes that
// cannot ask each other.
//
// # Why two nodes still cannot hold one address
//
// A swap moves an address to another interface. It is local to the group's holder, and involves no command, generation
// or grant. The group's lease still decides who may hold the address, which is on this machine or nowhere throughout. A
// release does not rely on where the address was put: it removes it from every interface and checks them all. A reset
// clears them all too.
//
// A swap excludes other work on its group. It begins only for a generation that this node has started and the log gives
// it, and not after L_soft. A release waits for it, normally for milliseconds and at most 5 s, and the deadman resets
// the node at L_hard regardless. So a hung swap is just a hung release.
//
// The address leaves the old interface first, or does not move at all, because a failed interface keeps its IPv4
// addresses and would answer for them when it returns. The swap skips the probe for a free address, since this node
// owns it. The address does not move back, which would be a needless outage.
//
// # Announcements
//
// A router may keep a wrong hardware address for hours, and the holder cannot see that. So it announces its addresses
// with pauses that double from 0.5 s to 30 s. On AIX an announcement configures the alias again, so they grow to 5
// minutes. The pauses begin again when a link or a member returns, a conflict begins or ends, or a standby has removed
// the address from itself or no longer reaches it.
//
// Each of these announcements waits for a grant that was requested after it became due. A node that resumes from a
// pause thus sends none, even if its clock stood still. Only the repeats in the first two seconds of an acquisition go
// by the clock.
//
// # Routes
//
// Linux keeps sending through a failed interface while a route names it, so an application could hear clients but not
// answer. Before the address moves, each such route gets a twin through a healthy interface, which precedes it: with
// the same metric for IPv4, and a better one for IPv6. Twins are marked (`proto 72`) and removed on recovery, and other
// routes are never changed. Policy routing would have had to copy the main table, where a default route hides other
// tables' specific ones.
//
// The node's own IPv4 address stays in place and is announced through the other interface, so that cluster traffic
// continues; this needs arp_ignore 0. The node's own IPv6 address answers only on its own interface, so other networks
// must carry the cluster. The failed interface gets arp_filter 1 meanwhile. If it still passes some frames, it would
// otherwise answer for the addresses that have left it.
//
// # The source address
//
// With AC, C, CPL and ACPL the system's routes decide. With NOALI the source is never a service IP. With ACS, CS and
// ACPLS it is one while the node holds any: source_ip, or else the first of each family, on all the network's
// interfaces. Senders that bind an address are unaffected.
//
// Routes of the main table on that network get twins with `src` (`proto 73`). Twins never change a route's interface,
// because only a destination's first routes get them, up to one that must not. When an IPv4 address leaves, the kernel
// deletes its twins, even after a daemon's crash. An IPv6 twin only loses its source, and goes at the next check. The
// alternatives were worse: making an IPv4 service address primary briefly removes the node's own, and deprecating the
// node's IPv6 address would outlast a crash.
//
// The cluster's own connections bind the node's address, because a move would otherwise cut them silently. The lease
// does not depend on that.
//
// On AIX the source is an interface's first address, so the service IP is added with `ifconfig firstalias`, as emulated
// from memory. A remaining one is not moved up when the first leaves, because that would be an outage. An IPv6 address
// cannot be made the source, and its acquisition says so.
//
// # Timeouts and intervals
//
// Neighbours are probed every 1 s with several interfaces; with one, every 2 s while it hears nobody. A network's
// targets are probed every 2 s, and several times a second while they miss or two nodes hear each other only on the repository volume. An interface is
// silent after three probes of 0.2 s, at most 1.6 s. Source routes are checked every 2 s, and when an address changes.
package interfaces
