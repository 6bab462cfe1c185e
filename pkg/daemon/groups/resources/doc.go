// Package resources starts, stops and probes the resources of one group on this node, in the order that the group
// requires. It only carries out orders and reports the results; package groups and the rules in package scheduler
// decide beforehand whether the node may act.
//
// # Agents and scripts
//
// A standby checks its readiness every 10 s, and validates agents and volume groups every minute. These times grow in
// proportion beyond 200 resources, or 10 agents and volume groups. A validation often fails only because the group's
// files and address are elsewhere. So in a group with storage or other applications, only a missing command or a
// missing local file counts.
//
// A node refuses two applications with the same agent and parameters, because the agent could not tell them apart. A
// standby leaves a stray application alone if its own groups have or need that unit, or if the agent might confuse the
// two. A failed `stop` is forgiven if `monitor` returns 7 and no process is left, or if it exits with 5 or 6 as `start`
// did.
//
// The cluster knows a scripted application only if it has started or adopted it in this boot, or got it by `clmgr resume`
// or `clmgr manage`. A monitor that passes is not enough, because it may be disabled or misled. The first restart comes at
// once. Later ones wait 1 s with FAILUREACTION=fallover, and otherwise from 5 s up to 30 s. Output is limited to 4 MiB
// for each application, and 256 MiB in all. The locale is the daemon's, or else that of /etc/locale.conf,
// /etc/default/locale or /etc/environment.
//
// A port is tried at the node's service addresses, or else at 127.0.0.1, ::1 and the node's own addresses, until one
// connects. A name that does not resolve restarts and moves nothing. Outside Linux's own sockets a port check misses a
// hang, because the kernel completes connections until its queue is full.
//
// A group with NFS exports gets its addresses last and loses them first, because a client that found the address but no
// export would get `Stale file handle` and give up.
//
// Each node looks up the definition's users every 15 s with `getent` and `id` (on AIX `id`, `lsuser` and `lsgroup`),
// and keeps their numbers in accounts.json. If the look-up of a name that it never knew hangs, a process monitor
// accepts any owner, a condition is unknown, and a start that needs the number fails after 5 s.
//
// # Slow starts
//
// A recovery after a crash begins anew when it is killed, so retries with the same limit would never end. After a
// timeout, the next attempt on that node gets four times as long, up to 16 minutes. The first attempt stays short, so
// that a start that hangs on one node soon moves on. A success, an hour without a timeout, or a restart of the daemon
// brings the first limit back. This holds for scripts, OCF agents and units without START_TIMEOUT; a script's
// START_TIMEOUT=60 cannot be told from the default.
//
// systemd enforces a unit's own limit. A longer one, for a start or a stop, goes into a drop-in in /run that sorts last
// and is removed after the stop. A unit may extend a grown limit (EXTEND_TIMEOUT_USEC), but not a START_TIMEOUT. A
// first start gets 16 minutes at once if, shortly before systemd's default limit, it uses a tenth of a CPU or
// 100 KiB/s. That takes a reload, at which systemd forgets an extension until the unit sends the next. So a busy unit
// that asks only once for more than 16 minutes gets them at its second attempt.
//
// # Stops that do not end
//
// Many stop scripts and agents only send a signal, so the remaining processes get the rest of the stop's limit
// (executor.Shutdown). They get no time if the application has failed, or once the node's lease is running out.
//
// A healthy server may refuse to stop, and its unit may have no limit or forbid SIGKILL. Holdfast does not kill it,
// because it may hold unsaved data. Nor does it repeat the signal, which may abort its shutdown. It raises stop_stalled:
// as an error after 45 s if the last 20 s were idle, and otherwise as a warning after 2 minutes, because a server that
// still serves looks like one that saves its data.
//
// A script whose application's monitors pass at the limit is not killed (start_stays). Its later steps still run, but
// its exit status no longer counts. Process monitors alone do not suffice, because a start that hangs has processes
// too.
package resources
