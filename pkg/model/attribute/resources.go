package attribute

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func volumeGroupClass() Class {
	type V = cluster.VolumeGroup
	return newClass(Class{Name: "volume_group", Aliases: []string{"vg"}, Doc: "a volume group that is active only where its group runs"},
		func(d *cluster.Definition) *[]V { return &d.VolumeGroups }, func(g *V) *string { return &g.Name },
		names(Attribute{Name: "PHYSICAL_VOLUMES", Aliases: []string{"DISKS"}, Kind: KindList,
			Doc: "AIX: the PVIDs of its disks, needed to import it on a node that does not know it"}, func(g *V) *[]string { return &g.PhysicalVolumes }),
		enum(Attribute{Name: "MODE", Values: []string{cluster.VolumeGroupExclusive, cluster.VolumeGroupEnhanced}, Default: cluster.VolumeGroupExclusive,
			Doc: "exclusive: active on one node (AIX: varyonvg; Linux: LVM with a system ID); enhanced: enhanced concurrent, needs RSCT"}, func(g *V) *string { return &g.Mode }, nil),
		integer(Attribute{Name: "MAJOR_NUMBER", Default: "0", Doc: "AIX: major number for the import, the same on all nodes for NFS; 0: any"},
			0, 1<<20, func(g *V) *int { return &g.MajorNumber }),
		boolean(Attribute{Name: "CRITICAL", Default: "false", Doc: "if the volume group is lost, FAILUREACTION is taken; otherwise its group moves"},
			func(g *V) bool { return g.Critical }, func(g *V, b bool) { g.Critical = b }),
		enum(Attribute{Name: "FAILUREACTION", Values: []string{cluster.VolumeGroupHalt, cluster.VolumeGroupNotify},
			Doc: "if a critical volume group is lost: reset the node (halt, the default) or only notify"}, func(g *V) *string { return &g.FailureAction }, nil),
	)
}

func rawDiskClass() Class {
	type R = cluster.RawDisk
	return newClass(Class{Name: "raw_disk", Aliases: []string{"rawdisk"}, Doc: "a disk that an application uses without a file system, available as " + cluster.RawDiskDir + "/NAME where its group runs"},
		func(d *cluster.Definition) *[]R { return &d.RawDisks }, func(r *R) *string { return &r.Name },
		text(Attribute{Name: "DEVICE", Required: true, Doc: "the disk, by a name that is the same on all nodes: a path below /dev/disk/by-id; AIX: its PVID"},
			func(r *R) *string { return &r.Device }),
		text(Attribute{Name: "OWNER", Doc: "the owner of the device; default: root"}, func(r *R) *string { return &r.Owner }),
		text(Attribute{Name: "GROUP", Doc: "the group of the device; default: that of root"}, func(r *R) *string { return &r.Group }),
		text(Attribute{Name: "PERMISSIONS", Default: cluster.DefaultRawDiskPermissions, Doc: "the permissions of the device, in octal digits"},
			func(r *R) *string { return &r.Permissions }),
	)
}

func nfsExportClass() Class {
	type E = cluster.NFSExport
	return newClass(Class{Name: "nfs_export", Aliases: []string{"nfs", "export"}, Doc: "a directory that is exported where its group runs"},
		func(d *cluster.Definition) *[]E { return &d.NFSExports }, func(e *E) *string { return &e.Name },
		text(Attribute{Name: "DIRECTORY", Kind: KindPath, Required: true, Doc: "the directory that clients mount"}, func(e *E) *string { return &e.Directory }),
		names(Attribute{Name: "CLIENTS", Kind: KindList, Required: true, emptyMeansAll: true, Doc: "hosts or networks that may mount it; '*' admits every host"},
			func(e *E) *[]string { return &e.Clients }),
		text(Attribute{Name: "OPTIONS", Doc: "options for exportfs -o, without the clients"}, func(e *E) *string { return &e.Options }),
	)
}

func fileSystemClass() Class {
	return newClass(Class{Name: "file_system", Aliases: []string{"fs", "filesystem"}, Doc: "a file system that is mounted where its group runs"},
		func(d *cluster.Definition) *[]cluster.FileSystem { return &d.FileSystems }, func(f *cluster.FileSystem) *string { return &f.Name },
		text(Attribute{Name: "DEVICE", Required: true, Doc: "block device, image file (with OPTIONS=loop), directory (with TYPE=bind), UUID= or LABEL="},
			func(f *cluster.FileSystem) *string { return &f.Device }),
		text(Attribute{Name: "MOUNT_POINT", Aliases: []string{"MOUNTPOINT"}, Kind: KindPath, Required: true, Doc: "the directory on which it is mounted"},
			func(f *cluster.FileSystem) *string { return &f.MountPoint }),
		text(Attribute{Name: "TYPE", Doc: "type for mount -t; default: detected by mount"}, func(f *cluster.FileSystem) *string { return &f.Type }),
		text(Attribute{Name: "OPTIONS", Doc: "options for mount -o"}, func(f *cluster.FileSystem) *string { return &f.Options }),
		enum(Attribute{Name: "CHECK", Aliases: []string{"FSCHECK_TOOL"}, Values: []string{"fsck", "none"}, Default: "fsck",
			Doc: "whether it is checked before it is mounted"}, func(f *cluster.FileSystem) *string { return &f.Check }, nil),
		seconds(Attribute{Name: "STOP_TIMEOUT", Default: "10", Doc: "how long the unmount may take before processes that use the file system are killed"},
			func(f *cluster.FileSystem) *time.Duration { return &f.StopTimeout }),
	)
}

func controllerClass() Class {
	c := newClass(Class{Name: "application_controller", Aliases: []string{"ac", "app", "application"}, Doc: "how an application is started and stopped"},
		func(d *cluster.Definition) *[]cluster.ApplicationController { return &d.ApplicationControllers }, func(a *cluster.ApplicationController) *string { return &a.Name },
		text(Attribute{Name: "AGENT", Doc: "the agent that runs it instead of scripts: ocf:heartbeat:nginx, systemd:nginx.service, user:TYPE, or src:SUBSYSTEM on AIX"},
			func(a *cluster.ApplicationController) *string { return &a.Agent }),
		words(Attribute{Name: "PARAMS", Aliases: []string{"PARAM"}, Doc: "the agent's parameters: name:value, separated by blanks; quote a value that contains blanks"},
			func(a *cluster.ApplicationController) *map[string]string { return &a.Params }, cluster.Secret),
		command(Attribute{Name: "STARTSCRIPT", Required: true, Unless: "AGENT", Doc: "absolute path of the start script, and its arguments"},
			func(a *cluster.ApplicationController) *string { return &a.StartScript }, func(a *cluster.ApplicationController) *[]string { return &a.StartArgs }),
		command(Attribute{Name: "STOPSCRIPT", Required: true, Unless: "AGENT", Doc: "absolute path of the stop script, and its arguments"},
			func(a *cluster.ApplicationController) *string { return &a.StopScript }, func(a *cluster.ApplicationController) *[]string { return &a.StopArgs }),
		names(Attribute{Name: "MONITORS", Refers: "application_monitor", Doc: "its monitors"},
			func(a *cluster.ApplicationController) *[]string { return &a.Monitors }),
		enum(Attribute{Name: "STARTUP_MODE", Values: []string{"foreground", "background"}, Default: "foreground",
			Doc: "foreground: the group is online when the start script has ended with exit status 0; background: at once"},
			func(a *cluster.ApplicationController) *string { return &a.StartupMode }, nil),
		seconds(Attribute{Name: "START_TIMEOUT", Default: "60", Doc: "how long a start may take before it is killed and has failed; " +
			"the default grows after a timeout; default of an agent: its own timeout"},
			func(a *cluster.ApplicationController) *time.Duration { return &a.StartTimeout }),
		seconds(Attribute{Name: "STOP_TIMEOUT", Default: "60", Doc: "how long a stop may take before the application is killed; default of an agent: its own timeout"},
			func(a *cluster.ApplicationController) *time.Duration { return &a.StopTimeout }),
		seconds(Attribute{Name: "MONITOR_TIMEOUT",
			Doc: "how long the agent may take to check the application; default: the agent's own timeout, or MONITORINTERVAL if that is longer"},
			func(a *cluster.ApplicationController) *time.Duration { return &a.MonitorTimeout }),
		boolean(Attribute{Name: "PROMOTABLE", Default: "false",
			Doc: "a primary runs where its group runs, and a standby on the group's other nodes; for " + cluster.AgentPgsql + " and pgsqlms"},
			func(a *cluster.ApplicationController) bool { return a.Promotable }, func(a *cluster.ApplicationController, v bool) { a.Promotable = v }),
		text(Attribute{Name: "COPY_METHOD", Doc: "the program that checks and repairs a promotable application's copy, or none; default: the shipped one"},
			func(a *cluster.ApplicationController) *string { return &a.CopyMethod }),
		configPaths(),
		boolean(Attribute{Name: "DETACHED", Default: "false",
			Doc: "the scripts are like keepalived's notify scripts: the group does not wait for their end, and what they start is left alone"},
			func(a *cluster.ApplicationController) bool { return a.Detached }, func(a *cluster.ApplicationController, v bool) { a.Detached = v }),
		text(Attribute{Name: "SEQUENCE", Doc: "any name; detached scripts with the same one begin in order on a node; default: the group's name"},
			func(a *cluster.ApplicationController) *string { return &a.Sequence }),
		command(Attribute{Name: "ASSISTANT", Doc: "a monitoring plugin, with its arguments, that runs on the holder as the application's user; it only warns"},
			func(a *cluster.ApplicationController) *string { return &a.Assistant }, func(a *cluster.ApplicationController) *[]string { return &a.AssistantArgs }),
		command(Attribute{Name: "STANDBY_ASSISTANT", Doc: "the same for each standby, where the application does not run"},
			func(a *cluster.ApplicationController) *string { return &a.StandbyAssistant },
			func(a *cluster.ApplicationController) *[]string { return &a.StandbyAssistantArgs }),
		boolean(Attribute{Name: "MONITORS_SUSPENDED", Default: "false", Doc: "its monitors do not watch it while it runs, so that you can work on it"},
			func(a *cluster.ApplicationController) bool { return a.MonitorsSuspended },
			func(a *cluster.ApplicationController, v bool) { a.MonitorsSuspended = v }),
		command(Attribute{Name: "RELOADSCRIPT", Doc: "absolute path of the script for clmgr reload, and its arguments; default: the unit's or agent's own reload"},
			func(a *cluster.ApplicationController) *string { return &a.ReloadScript }, func(a *cluster.ApplicationController) *[]string { return &a.ReloadArgs }),
	)
	runByAgent := func(d *cluster.Definition, name string) bool {
		a := d.ApplicationController(name)
		return a != nil && a.OwnTimes()
	}
	for _, name := range []string{"START_TIMEOUT", "STOP_TIMEOUT"} {
		c.Attribute(name).noDefault = runByAgent
	}
	// The default script timeouts must not carry over when an application switches to an agent.
	c.settle = func(d *cluster.Definition, name string) {
		if a := d.ApplicationController(name); a != nil {
			a.DropDefaultTimes()
		}
	}
	return c
}

// configPaths binds CONFIG, and drops the slash that a shell's completion leaves at the end of a directory.
func configPaths() field[cluster.ApplicationController] {
	f := paths(Attribute{Name: "CONFIG",
		Doc: "more configuration files that every standby must have as the holder has them: " +
			"absolute paths of files or directories"},
		nil, func(a *cluster.ApplicationController) *[]string { return &a.Config })
	write := f.write
	f.write = func(d *cluster.Definition, a *cluster.ApplicationController, v string) error {
		if err := write(d, a, v); err != nil {
			return err
		}
		for i, p := range a.Config {
			if trimmed := strings.TrimRight(p, "/"); trimmed != "" {
				a.Config[i] = trimmed
			}
		}
		return nil
	}
	return f
}

func monitorClass() Class {
	type M = cluster.ApplicationMonitor
	c := newClass(Class{Name: "application_monitor", Aliases: []string{"am", "mon", "monitor"}, Doc: "a monitor of an application"},
		func(d *cluster.Definition) *[]M { return &d.ApplicationMonitors }, func(m *M) *string { return &m.Name },
		enum(Attribute{Name: "TYPE", Values: []string{"Process", "Custom", "Agent", "Port", "URL"}, Required: true,
			Doc: "Process: check processes; Custom: run a script; Agent: ask the application's agent; " +
				"Port: connect to PORT; URL: fetch URL"},
			func(m *M) *string { return &m.Type }, map[string]string{"Process": "process", "Custom": "custom", "Agent": "agent",
				"Port": cluster.MonitorPort, "URL": cluster.MonitorURL}),
		enum(Attribute{Name: "MODE", Values: []string{"longrunning", "startup", "both"}, Default: "longrunning",
			Doc: "monitor while it runs (longrunning), check the start (startup), or both"}, func(m *M) *string { return &m.Mode }, nil),
		field[M]{Attribute{Name: "APPLICATIONS", Kind: KindNames, Refers: "application_controller", Doc: "the application controllers that it monitors"},
			func(d *cluster.Definition, m *M) string {
				var out []string
				for _, a := range d.ApplicationControllers {
					if slices.Contains(a.Monitors, m.Name) {
						out = append(out, a.Name)
					}
				}
				return strings.Join(out, ",")
			}, setMonitored},
		processes(Attribute{Name: "PROCESSES", Kind: KindList, Doc: "names of the processes, as ps -e -o comm shows them; default without PID_FILE: the processes that the start script has started"},
			func(m *M) *[]string { return &m.Processes }),
		text(Attribute{Name: "PID_FILE", Kind: KindPath, Doc: "the file with the process ID of the main process"}, func(m *M) *string { return &m.PIDFile }),
		text(Attribute{Name: "OWNER", Doc: "the user that owns the processes"}, func(m *M) *string { return &m.Owner }),
		integer(Attribute{Name: "INSTANCECOUNT", Aliases: []string{"INSTANCE_COUNT"}, Default: "1", Doc: "how many of these processes must run"},
			1, 1024, func(m *M) *int { return &m.InstanceCount }),
		command(Attribute{Name: "MONITORMETHOD", Doc: "the script of a custom monitor, and its arguments; exit status 0: the application works"},
			func(m *M) *string { return &m.MonitorMethod }, func(m *M) *[]string { return &m.MonitorArgs }),
		seconds(Attribute{Name: "MONITORINTERVAL", Default: cluster.FormatSeconds(cluster.DefaultMonitorInterval),
			Doc: "how often it checks; a script, port or URL that takes longer counts as hung; 10 for Agent, Port and URL"},
			func(m *M) *time.Duration { return &m.MonitorInterval }),
		integer(Attribute{Name: "DEPTH", Aliases: []string{"OCF_CHECK_LEVEL"}, Default: "0", Doc: "how thoroughly an agent checks the application: 0, 10, 20, ..."},
			0, 100, func(m *M) *int { return &m.Depth }),
		integer(Attribute{Name: "HUNGSIGNAL", Default: "9", Doc: "the signal for a hung script"}, 1, 63, func(m *M) *int { return &m.HungSignal }),
		seconds(Attribute{Name: "STABILIZATION", Doc: "how long after its start the application may need until it works; default: 10 for Process, 60 for Custom"},
			func(m *M) *time.Duration { return &m.Stabilization }),
		field[M]{Attribute{Name: "RESTARTCOUNT", Aliases: []string{"RESTART_COUNT"}, Kind: KindInt, Default: "3",
			Doc: "how often the application is restarted before FAILUREACTION is taken"},
			func(_ *cluster.Definition, m *M) string {
				if m.RestartCount == nil {
					return ""
				}
				return strconv.Itoa(*m.RestartCount)
			},
			func(_ *cluster.Definition, m *M, v string) error {
				m.RestartCount = nil
				if v == "" {
					return nil
				}
				n, err := parseInt(v, 0, 100)
				if err == nil {
					m.RestartCount = &n
				}
				return err
			}},
		seconds(Attribute{Name: "RESTARTINTERVAL", Aliases: []string{"RESTART_INTERVAL"},
			Doc: "when the application has worked this long, its restarts are counted from 0 again; default: 1.1 x RESTARTCOUNT x (STABILIZATION + MONITORINTERVAL), for Process without MONITORINTERVAL"},
			func(m *M) *time.Duration { return &m.RestartInterval }),
		enum(Attribute{Name: "FAILUREACTION", Aliases: []string{"FAILURE_ACTION"}, Values: []string{"notify", "fallover"}, Default: "fallover", PowerHA: "notify",
			Doc: "what happens when the restarts are used up: notify and leave the group there, or move it (fallover)"}, func(m *M) *string { return &m.FailureAction }, nil),
		text(Attribute{Name: "NOTIFYMETHOD", Kind: KindPath, Doc: "a script that runs when the application fails"}, func(m *M) *string { return &m.NotifyMethod }),
		text(Attribute{Name: "CLEANUPMETHOD", Kind: KindPath, Doc: "a script that runs before a restart; default: the stop script"}, func(m *M) *string { return &m.CleanupMethod }),
		text(Attribute{Name: "RESTARTMETHOD", Kind: KindPath, Doc: "a script that restarts the application; default: the start script"}, func(m *M) *string { return &m.RestartMethod }),
		portField("the TCP port that must accept connections", func(m *M) (*int, *string) { return &m.Port, &m.Host }),
		urlField(func(m *M) *string { return &m.URL }),
		text(Attribute{Name: "HOST", Doc: "where PORT or URL is asked; default: the host in URL, or the group's addresses"},
			func(m *M) *string { return &m.Host }),
	)
	// Defaults are recomputed from their inputs: the type, the number of restarts and the times.
	c.settle = func(d *cluster.Definition, name string) {
		if m := d.ApplicationMonitor(name); m != nil {
			m.DropDefaults()
		}
	}
	return c
}

// setMonitored attaches the monitor to the named controllers and detaches it from all others.
func setMonitored(d *cluster.Definition, m *cluster.ApplicationMonitor, v string) error {
	want := cluster.SplitList(v)
	for _, n := range want {
		if d.ApplicationController(n) == nil {
			return fmt.Errorf("no application_controller %q is defined", n)
		}
	}
	for i := range d.ApplicationControllers {
		a := &d.ApplicationControllers[i]
		has, should := slices.Contains(a.Monitors, m.Name), slices.Contains(want, a.Name)
		if should && !has {
			a.Monitors = append(a.Monitors, m.Name)
		}
		if has && !should {
			name := m.Name
			a.Monitors = slices.DeleteFunc(a.Monitors, func(s string) bool { return s == name })
		}
	}
	return nil
}
