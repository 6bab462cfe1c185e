// Package health judges the cluster: is it well, and if not, what is wrong, why, and what is to be done? Every tool that shows the
// cluster shows this judgement, so that all of them say the same in the same words.
//
// It is one pure function of the status. The rules are listed in rules.go, and their words are in package problem. They follow
// these principles:
//   - "All is well" is a promise, which docs/reference/all-is-well.md defines. Without an alarm the headline may still be another.
//   - What the operator has chosen is no alarm. What may have been forgotten (a suspended group, a standby in
//     maintenance) is a warning.
//   - A move under way is no alarm until it takes longer than MAX_EVENT_TIME.
//   - What is old or unknown is never well.
//   - Services come first, machines second.
//
// # From a fault to the screen
//
// A fault is a value, problem.Cause: a kind from the catalogue, a subject, arguments, and the cause behind it. The
// catalogue in pkg/model/problem gives each kind its code, severity, sentence, advice and command. concern.Of, replica.RiskOf
// and health.ProblemOf turn the value into the released forms for the log, the executors and the API.
//
// Two roads lead to `clmgr check`: the typed fields of the status, which the rules of pkg/check/health read, and the
// concerns. Warnings and Quorum.Risk repeat some of that as text, for scripts.
//
// verdict.Entries joins the problems that have one cause, and those that differ only in the names of their groups.
// `check -v`, the console and pkg/tools/overview (for `clmgr status` and `clstat`) show these entries. Each forecast
// of a takeover in `check`, `explain` and the status comes from pkg/core/scheduler/aftermath.go, which runs the planner
// until nothing changes. pkg/check/simulate/forecast_test.go compares it with the simulation. pkg/check/siteloss adds the votes,
// the proof and the copies to that forecast, to say what the loss of a site would do.
package health
