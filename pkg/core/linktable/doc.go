// Package linktable turns the answers to single packets into what a node knows of its networks: whether each member and
// target answers, its round trip, its loss, and whether large packets reach it. It also says which probes are due.
//
// It has no I/O, clock, goroutine or randomness. Package prober sends the probes, and the rules of nics, loss, paths and
// peer read the table. No proof of death and no grant rests on it.
//
// # The probes
//
// The table has a row for each network, party and kind of probe. test/sim runs it together with the rules.
//
//   - A datagram that the member's daemon returns shows loss, and the round trip with queues and a slow daemon. It is
//     always sent.
//   - A ping shows loss, whatever the daemon does. It is sent beside lost datagrams, and to targets.
//   - ARP or a neighbour solicitation shows the loss of one interface. It is sent with several interfaces, and to
//     targets.
//   - A ping of the interface's full size shows a wrong MTU, if ten are lost while all small ones arrive. It is sent to
//     nodes in the same subnet.
//   - A connection without time for a second try shows that the members' port is open, and a loss of TCP alone. That
//     starts datagrams and a warning, but blames no link. It is always sent.
//
// A probe is lost only once a later one was answered. So no delay and no pause of either machine looks like loss. The
// longest gap does not count, because one outage is no loss either. A way loses packets from a tenth of its round trips
// in 5 s, until none was lost for as long.
//
// The round trip is the shorter of the last two answered datagrams. TCP's answers wait for lost packets, so a
// connection is timed only where no datagram returns: to the repository voter, or behind a firewall.
//
// A quiet member is probed every few seconds. An overdue probe or call starts a close look. While a way loses packets,
// the node asks all members and targets until it has found a member that it reaches without loss. Targets are left
// alone while no member answers at all, because their answers may be rationed and then decide a split.
//
// # Whose link is bad
//
// Package quality applies these rules. Loss on a path does not say at which end it is. But every probe crosses the node's
// own link, so that link loses no more than its best row. A bad neighbour, a bad link between sites, and a router or
// firewall that rations one protocol therefore accuse nobody. The link is bad if all of this holds:
//
//   - At least two parties answer, and the best row loses 10 % or more, for 8 s. Not only pings show that.
//   - Another node's best row loses at most 4 % in the same time, and the two shares are four standard errors apart.
//     With fixed limits alone, chance would sooner or later separate two nodes that share a loss. A daemon that gives
//     no figures is never clean.
//   - The link is not full. An adapter's speed says little about a virtual or shaped link, so the rule uses the highest
//     rate seen and the delay of the answers. A bad link carries little, because TCP backs off. If the traffic is
//     unknown, the link may be full.
//
// Two interfaces of a node are compared in the same way. The worse then counts as failed, but never the last one.
//
// A loss that no link explains is reported after 30 s. It belongs to two sites if the node's own link is clean, and it
// reaches no member of the other site without loss.
//
// The holder keeps the time for the gate, because leaders change often beside such a link. It names the clean standbys
// in the log, and the planner (pkg/core/scheduler/link.go) makes an ordinary release and acquisition of that. So two nodes
// still cannot hold one group.
//
// A group that has left would still get its leases across the bad link, if the leader or the repository voter stayed
// there. So once that node no longer holds most of the groups, it gives both away, if the other votes are a majority.
// The voter goes first, through the volume, and its new host stands for election at once. Meanwhile the bad node stands
// for no election, and for 8 s at most it orders no start of the groups that have left it, so that no lease begins
// across its link. Other early elections across that link are left out, because they would depose a living leader.
// Safety depends on none of this.
//
// # Timeouts and intervals
//
// A quiet member is probed every 2 s, its port and large packets every 6 s; with many members, every 0.5 s for each. A
// close look sends, in a second, 10 datagrams, 5 pings and 5 connections to each member, and 3 ARP requests on each
// interface, to the targets and two members.
package linktable
