// Package reconfig plans a change to a running group as a whole: which parts must stop because something they use is
// replaced or removed, and which start afterwards. The plan shown to the operator, the group planner and the node that
// does the work all use this package.
//
// When a resource is replaced or removed, these stop before it and start afterwards:
//
//   - For a volume group: the file systems that may be on it, and their users.
//   - For a file system: file systems and exports inside it, and later applications.
//   - For a raw disk: later applications.
//   - For an address that another replaces: later applications.
//   - For anything: what AFTER or SERIAL puts after it.
//
// An application is assumed to use all storage that its group acquires before it. Adding a resource stops nothing,
// unless a new file system would hide mounts or exports. An address that is added or removed, rather than replaced,
// leaves applications alone. Scripts, mount options and timeouts count from the next start. Another spelling of the
// same thing, such as systemd:nginx for systemd:nginx.service, restarts nothing, but a new NAME or another path to the
// same DEVICE replaces the resource. If an application or export is interrupted, child groups stop first and start
// afterwards.
//
// Checks come first. If the plan stops something, the node checks the devices, scripts and units to be started, both
// before the definition is accepted and before the first stop. It cannot check what is on storage still to come.
//
// A suspended or unmanaged group is not touched. The change waits in the log, and a daemon that starts meanwhile adopts
// what runs.
//
// A failed step holds up only what depends on it. If the old resource still runs, its users are restarted on it. The
// change, and the applications that it keeps down, show as failed until "clmgr clear", "clmgr restart", repeating the
// command, or changing the definition back. The node itself retries only a failed release that needs nothing else
// stopped, every 30 s.
//
// Unchanged monitors continue. A new watch inherits what the old one knew (monitor.Memory): whether there was a
// process, and how much stabilization is left. A monitor that is added or changed under a running application only
// reports failures until it has seen it healthy once.
//
// No resource gets two owners by this: the job runs only on the holder, under its lease and generation, a release waits
// for it, and lost resources stay in the log until seen stopped.
package reconfig
