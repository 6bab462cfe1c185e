// Package script is the executor of applications that an administrator's scripts start and stop.
//
// Facts decide whether an application runs here: the record that this node started it in this boot, and its processes.
// A script's processes are identified by their cgroup, a marker in their environment and their timer slack. They
// survive the daemon, and any leftovers are killed after a failed start and after a stop.
//
// A monitor reports whether the application is healthy. It decides whether the application is running in only two
// cases: this node started it but knows no process of it (it was started through a service manager, or restarted by
// hand), or an operator handed it over. That is because a monitor may also report "healthy" for a program of the same
// name, for the service on another node, or because somebody has silenced it.
//
// # Starts by hand
//
// A daemon without an owner is adopted if it has the user, program and arguments of a process that the cluster's start
// left. This is checked before each cleanup, restart and stop. It is not adopted if it fits a second application that
// has lost its processes too. AIX cannot mark a running process, so the daemon keeps a list there.
//
// A process that ran beside the cluster's own for more than 3 s is another instance, and is not adopted unless
// application_twice has named it. To know until when its own lived, the daemon sends it signal 0 every second. It does
// not know that of a process that ended while no daemon ran. The history names each adoption (server_restart_complete)
// and each kill of adopted processes (foreign_resource).
//
// After a suspension, the stabilization time applies unless the monitors pass or nothing can be starting: the agent
// says stopped, or the application's processes are gone and no new daemon has appeared.
//
// A restart waits while a person runs the stop or start script, and for 5 s after the stop script. A stop script that
// has already ended cannot be told from a crash, and a pause before every restart would prolong each outage. So a
// second instance that a person starts after that is only shown (application_twice).
//
// Each node keeps the likenesses of an application's first processes, in runner/portraits/, and a standby learns them
// from the holder. By them it finds the instances that run before a start or on a standby (executor.Seeker).
//
// A custom monitor that passes after the last process has ended causes only a warning if a supervisor may run the
// server: the last process was the start script's own shell, or a process without an owner lives that began during the
// start. Otherwise the application has failed. It has also failed if it had processes in its last run, on whichever
// node, and this start has left neither a process nor such an heir. Older processes with its program are then named.
// They are not ended and the group stays, because they may be the ones that serve.
//
// One that uses the bare directory of a mount point cannot be the rightful server. So a group's start first ends it,
// and its descendants that use the directory too (foreign_resource), and fails if it cannot. It is not done if any
// of the group's file systems is mounted, or after `clmgr resume` or `clmgr manage`. On AIX, `fuser` is asked about the
// first 1,000 files. On Linux, FILESYSTEM=ALL does not know the mount points that /etc/fstab gives by UUID or label.
//
// A script that has become writable by others is not run, even with its old content. Only a private copy would be free
// of a race. That changes `$0`, and the files that the script reads from its directory have usually become writable
// with it.
//
// On AIX, `su -` removes the mark of an application's processes. The new daemons that use the group's file systems then
// serve as its pattern. If `fuser` cannot say whether a stray instance uses the mount point, the instance runs on, and
// foreign_resource names its processes.
package script
