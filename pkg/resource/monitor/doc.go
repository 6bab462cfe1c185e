// Package monitor watches applications: their processes, by the kernel's event of a death, and their health, by a method of
// the administrator, a port or a URL. It restarts an application that failed as often as its monitor allows,
// and then says that it has failed.
//
// It decides nothing about resource groups: it reports, and whoever started it moves the group. It does not promise to see a
// process that ended and was replaced by another of the same name in between.
//
// # Edited monitors
//
// No restart can mend a mistake in a monitor's script. So each node keeps the digests of the last eight contents that
// have passed, in runner/monitors/, and a standby learns the latest from the holder with the group's evidence (package
// evidence). The failure of any other content does not count. Nor does that of a script that cannot be started, or that
// exits with 126 or 127. The node raises not_monitored instead, and its probes go by the other monitors and the
// processes. A monitor of mode `both` then lets a start succeed when its stabilization time is over. One of mode
// `startup` still fails the start, because nothing would ask it again.
//
// The failure counts all the same if the healthy application had processes and has none now, because a restart then
// interrupts nothing. It also counts if no content is known to have passed, as at the first start of a new application.
//
// Files that the script reads with a dot, and scripts that it calls, have a digest of their own. They may differ
// between nodes, so it counts only on a node where the monitor has passed before. A syntax error in one of them counts
// on any node, unless the monitor has passed with it.
package monitor
