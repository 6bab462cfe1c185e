// Package record keeps this node's copy of the record of when each group served (pkg/check/availability), and answers
// the calls that read it. It decides nothing, and nothing waits for it.
//
// Each node writes down what the log shows while it hears a leader, and what its own groups do while it does not. It
// takes the leader's points after each change, and fills its gaps from all nodes after each absence, and before it
// answers. The leader answers if there is one, so that all nodes give the same figures.
//
// # Files
//
// They are in adm/ of the log directory.
//
//   - availability.jsonl has a head with its format (1), and then one change on each line. It is written only when a
//     group's state changes, and written anew when the daemon starts, or the file has grown.
//   - availability.until has the daemon's last sign of life. Nothing else can tell when a power cut of all nodes began.
//     It is overwritten in memory every second, and only the leader waits for the disk, every 10 s.
//   - events/ has, for each day, the events that the story of an outage may need. The log keeps only about a thousand.
//
// # Clocks
//
// The record follows the wall clock, and notices its jumps by the clock of the leases. A jump forwards leaves a gap,
// because a machine that was paused has really missed that time. A jump backwards closes such a gap again. If that is
// not enough, the whole record moves back until the clock returns. So no time is negative, and no outage is lost.
package record
