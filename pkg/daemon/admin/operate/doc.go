// Package operate carries out operators' requests. The leader puts each through the gate, which gives a reason for any
// refusal, and then commits it; state.Apply has the last word. Any other node forwards the request to the leader, with
// the caller's name. Plans, advice and the console's buttons ask the same gate without acting.
//
// # The gate
//
// pkg/daemon/admin/operate/gate.go has one list of the checks that can refuse a request. They give one type of answer, and
// change nothing. They run in this order:
//
//   - disksAnswer refuses if a state disk that the request needs has stalled.
//   - daemonsKnowIt refuses a request that this release has added, until all members are upgraded.
//   - followersKeepRunning refuses if another group needs the one that would stop.
//   - stopCanHelp refuses if a group would stop, and could not start on its next node.
//   - resumeStopsNothing refuses if the service was started outside its unit.
//   - updateAllows refuses if a rolling update needs the nodes as they are.
//   - warningsAllow refuses if a stop would lose data, or the request is strict and has a warning.
//   - isComplete, namesExist refuses if something is missing or unknown.
//   - nodeIsUnheard, copiesAreAsShown refuses if a confirmation contradicts what the cluster sees.
//   - disksStayReserved refuses if a silent node could write to its disks again.
//   - othersAreSpared refuses an operator of some groups whatever would stop another.
//   - plannerAndStateAllow refuses if pkg/core/scheduler/admit.go or state.Apply refuses one of its commands.
//
// Only a real request has other nodes look again, so it can still be refused for what nobody knew. Four steps act, and
// can fail after the gate: the adoption at a first start, a standby's catching up before a move, the lock of a rolling
// update, and the commit. Changes of the definition have their checks in pkg/daemon/admin/define.
//
// Advice is stored as a command line. pkg/check/health reads the request from it, operate/advise.go asks the gate,
// and the status carries the answers as Offers. pkg/check/health then replaces a refused command by the step before it, for
// every client alike. Without a leader, pkg/daemon/membership/recovery/standstill.go does the same with the checks of a forced
// configuration.
package operate
