// Package systemd is the executor of applications that are systemd units.
//
// It talks to systemd through systemctl(1), and trusts only what `systemctl show` reports afterwards, so even a start
// or stop that exits with 0 is verified. While the cluster runs a unit, a drop-in prevents systemd from restarting it.
// An active unit is not necessarily ready for its clients (a service of type simple is active once it is forked);
// checking that is a monitor's job.
//
// # Units
//
// `active` means running. `inactive` and `failed` mean stopped, unless the unit's cgroup has processes. Any other state
// is degraded.
//
// A unit that only starts others has no process, so its state says nothing. `clmgr check` is CRITICAL if none of the
// units that it starts runs. Without `-f`, Holdfast refuses to add such a unit to a group unless a monitor watches it.
// It also refuses to change an application from `postgresql@15-main` to `postgresql`, if that is the only unit that
// `postgresql` starts. The administrator has detached that instance from `postgresql` for the cluster's sake, so it
// would not start again.
//
// A new or changed agent is refused if a reachable node of its group cannot run it. An application without a group is
// refused only if no node can.
//
// The drop-in 50-holdfast.conf below /run/systemd/system disables Restart=, and makes a shutdown stop cluster services
// first. A unit that would start at boot also gets 50-holdfast-guard.conf below /etc/systemd/system.control.
package systemd
