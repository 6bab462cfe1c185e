// Package sim runs whole clusters of the real core in one goroutine, from one seed: package state behind an abstract replicated
// log, scheduler's Plan, Admit and Local, lease's arithmetic and ledger, the detector, and the deadman's keeper. Everything around
// them is simulated: clocks that drift, a network that loses, delays, repeats and reorders, processes that are stopped and
// killed, watchdogs, disks, executors, a fence device, operators. The same seed gives the same run, event by event.
//
// The glue between the core and the world is package daemon's in the product, and is not pure; what it does is modelled here, file
// by file, with the names of the functions that are modelled. A fault in the real glue that the model does not share is not
// found here: that is for the tests that run real agents.
//
// The checkers (check_*.go, package rest) know nothing of how state, scheduler or lease work. They keep their own ledger of the log and look at
// what really runs on the machines. So that they are known to see, faults are planted in the model (bugs.go), one kind after the
// other, and a kind that is not caught fails the test.
//
// When all faults are over and the cluster is at rest, operators change their minds about groups and a node's services, command upon command, and then
// do nothing more: what each of them asked for last must come about by itself.
//
// Assumed, as the product's guarantees do: clocks' rates differ from true time by at most lease.Rho, a watchdog that is not
// petted fires in time, a fence device that says off is right unless the machine migrates, operators confirm only what is so, and a machine is
// suspended as a whole only while nothing else goes wrong (TestHiccupsAreTolerated).
//
// # Running it
//
// A step is one event, such as a message or a timer. The leader's decisions are not modelled, because the daemon and
// the simulation both call pkg/core/leader. pkg/model/era, voting.PlanVoters and voting.Stand are real too, but the log with its
// elections, the loop and the executors are models.
//
//	make sim                          300,000 steps at least, until every required case has occurred
//	make sim STEPS=10000000 SEED=77   more, from another seed
//	go test ./test/sim -run 'TestSim$' -v -sim.seed=77 -sim.steps=30000 -sim.trace     one run, traced
//	go test ./test/sim -run 'TestSim$' -v -sim.bug='no absolute timer' -sim.trace      with a planted fault
//	go test ./test/sim -run 'TestSim$' -v -sim.reverts -sim.steps=1000000              with reverts in every run
//
// # One run
//
// One to seven nodes with random definitions (policies, dependencies, fence devices, platforms that start second
// copies, both deadman classes, both modes, all profiles) start, are disturbed for 30,000 steps while operators give
// every kind of command, then are left alone. Operators repair what only they can, and within three minutes every group
// that can be online is online, and the plan is empty.
//
// A quarter of the clusters have sites, which lose their power or their links; `-sim.sites` gives them to all. Half
// have conditions, and often witnesses, groups that stay apart, or up to seven levels of parents. Conditions stay as
// the faults leave them, so a cluster must also come to rest with some that fail.
//
//   - Machines: clocks with other origins and rates within rho; crash, power, boots; a second copy beside the first; a
//     reset that fails.
//   - Processes: daemon and deadman stopped, continued, killed, at chosen moments of a pet, a start, a report; loops
//     and stores that hang; slow goroutines.
//   - Watchdog: fires when not petted, with the longest residue that is promised; its descriptor held twice, or not; it
//     may round timeouts up, or refuse long ones.
//   - Disk: the log with a term and a vote, snapshots that are old after a restart, tombstones; a full disk; stores
//     that stall, one or all.
//   - Network: delay, lasting queues of one node or all, loss, repetition, reordering, cuts of one way, pairs, nodes,
//     halves, flapping; followers that lag; leaders that notice nothing.
//   - Executors: slow, failing, hanging in the kernel, orphans, probes that see nothing, applications that die.
//   - Witnesses: vote, keep the log, win elections and hand over; no deadman; crash, are cut off, or alone have the
//     newest entry.
//   - Repository voter: the third vote of two nodes; runs on one of them, and moves when that is gone; is stopped or
//     killed; a node's marks reveal an older volume.
//   - Conditions: fail on one node or on all, flap, are edited; reports that are late, lost or repeated.
//   - The rest: fence devices that fail, are slow, or call a migrated machine off; operators; changes of the definition
//     and its timings; wall clocks that jump.
//
// # Reverts
//
// In a third of the runs, members go back to images of their whole disks: any set of them, witnesses and the repository
// volume too, to one moment or each to its own. A revert is a crash and a boot on the old disk, amid the other faults.
// Some are aimed: the members forget a takeover or a move while the new holder is cut off or paused, or return to a
// deposed leader, or to a node that has missed the end of its start. The log matches entries by index and term, as raft
// does, and every run follows the rules for restored snapshots (package era).
//
// A restored majority may lose decisions, so the checkers keep a ledger for each history. From the first loss on they
// no longer compare the log's proofs, Armed facts and tombstones with the machines. All other checks go on.
//
// These runs stay within the limits of that design. They have no:
//
//   - machine or repository voter that keeps its memory, and no second copy beside the original;
//   - change of timings or power switches, migration, or watchdog that counts twice or rounds up;
//   - UNMANAGED group, deadman mode e, or deadman of class process;
//   - image from before a change of the voters;
//   - forced configuration.
//
// # What is checked
//
// Comments and tests cite the promises by these numbers, P1 and so on.
//
//   - No two machines have an exclusive group at one instant of true time, until the last side effect of a machine that
//     was reset (P1).
//   - What the log takes for a proof, a release or a boot is so on the machine at that moment (P2).
//   - Nothing is given to a node while another may hold it; generations only rise; dead incarnations get nothing (P2).
//   - An acknowledged command is in the log, and there is one log unless members were reverted (P3).
//   - No server deletes an entry that it has applied, or applies one on top of another history; no term has two leaders
//     (P3).
//   - If nothing else goes wrong, a revert loses no command that a running voter has (P3).
//   - A node without a lease is reset by its deadman in time (P7).
//   - A start needs a grant that listed it and an entry that gave it; a generation that was reported released never
//     starts again (P8, A1, A7).
//   - A group's prerequisites are online before it starts; groups kept apart are never together (P9).
//   - Neither the log nor a node runs wild, and no group is stopped and started in a loop (P11).
//   - What a node reports stopped is stopped (P16).
//   - After each pet the watchdog fires by the limit that the Armed fact in the log allows; the watchdog is never
//     longer, the mode never milder than it says (A3, A4).
//   - Grants list what the log gives, for incarnations without a proof against them, from leaders that make progress
//     (A1, A9, B6).
//   - A state that was restored from a snapshot takes the same entries to the same state.
//   - A lock has one exclusive holder, the queue keeps its order, tokens grow; a session ends by its node's report or
//     with a proof, never by silence (docs/tasks/locks.md).
//   - After the storm: all online, nothing to do, and all members follow one log (P4).
//   - A witness is never given a group and never grants; its crash in a cluster at rest stops and starts nothing.
//   - At rest no group runs where a required condition fails, or stays where another fails if a node passes
//     (test/sim/rest).
//   - At rest, groups that stay apart if possible share a node only if they must.
//
// On a broken promise the run prints its seed, the last events, and the same run with only as many of its faults as are
// needed.
//
// # Planted faults
//
// A check that never fails proves nothing. TestSimCatchesPlantedBugs removes one defence against an attack
// (docs/design/attacks.md) at a time, in the model only, and fails unless a promise is seen broken. Checks that merely
// repeat the removed rule are switched off, and the same runs without the fault must be clean. test/sim/bugs.go lists
// the faults. Those of placement show only at rest, and must be caught by the check that they are meant for. Each rule
// for restored members is removed alone, and then all together, which must show both a group that runs twice and a
// fork.
//
// TestHiccupsAreTolerated asks the opposite question. It gives a quiet cluster one passing trouble, such as a pause of
// a whole machine, and fails if a machine ends or a group starts anew.
//
// links_test.go runs the table of links (package linktable) and the rules that read it on a simulated switch, with
// loss, delays, firewalls and sites.
//
// # What it does not show
//
// The simulation leaves out raft itself, sockets, disks, kernels, real executors; the proof by disks; a machine
// suspended for longer than its lease, which only power-off and SCSI-3 reservations close; a node's loss of its log;
// the features and their ledger; mail through the repository volume, and its replacement; a follower that catches up by
// a snapshot. It says nothing about speed.
package sim
