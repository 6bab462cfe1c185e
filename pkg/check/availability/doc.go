// Package availability is the record of when each group served, and what is read from it: the timeline, the report, the
// story of an outage and the phases of a takeover. They cannot disagree, because all come from the same periods. The
// package has no clock and does no I/O; pkg/daemon/admin/record fills and stores it.
//
// # Points
//
// A group's track is a list of points. Each says what was true from its time until the next one. A point holds only
// what a node saw, and how far that can be trusted. Where two nodes' tracks differ, the more trusted point wins, so
// merging is safe in any order and any number of times.
//
// # Periods
//
// What a point means may depend on its neighbours, and a later merge may change those. So that is decided at each
// reading (periods.go):
//
//   - A start belongs to the interruption before it. A move that fails is an outage from its beginning.
//   - A silent node's group was down if it was lost. If the node answers again and still has it, nobody knows whether
//     clients got through.
//   - While no node led, a group served only if it has the same generation afterwards, because each start has a new one.
//     Otherwise its lease has ended it, so the time is an outage.
//   - A group does not serve while its parent does not.
package availability
