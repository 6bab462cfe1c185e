//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A survey is all that the run knows about the needs of the services.
type survey struct {
	services []*service
	usages   []usage
	targets  []target
}

// toolsScript runs the programs that the harness needs while a change is in force.
const toolsScript = `for tool in env cp mv rm chmod chown cat sleep timeout systemctl mount umount; do
	$tool --version; done; ip -V; id nobody`

// machineScript lists what the processes of an idle machine have mapped, opened or bound.
const machineScript = `
	all=$(exec 2>/dev/null; cat /proc/[0-9]*/maps /proc/net/unix || true; ls -l /proc/[0-9]*/fd/ || true)
	echo "$all" | grep -o ' /.*'`

// survey traces a start of each service, until shortly after its first answer.
func (b *bench) survey() (survey, error) {
	s := survey{services: b.services}
	idle, err := b.ask(b.machine, machineScript)
	if err != nil {
		return s, err
	}
	if err := b.do(b.machine, straceCommand+" -o "+outside+"/trace /bin/sh -c "+quote(toolsScript)); err != nil {
		return s, err
	}
	vital, err := b.readTrace()
	if err != nil {
		return s, err
	}
	for _, v := range b.services {
		u, err := b.trace(v)
		if err != nil {
			return s, err
		}
		s.usages = append(s.usages, u)
	}
	process := fmt.Sprintf("/proc/%d/", b.machine.Init())
	table, err := os.ReadFile(process + "mounts")
	if err != nil {
		return s, err
	}
	files := tree{os.DirFS(process + "root"), parseMounts(string(table))}
	s.targets = findTargets(files, s.usages, append(vital, strings.Fields(idle)...))
	return s, nil
}

func (b *bench) readTrace() ([]string, error) {
	text, err := os.ReadFile(filepath.Join(b.machine.Dir, "outside", "trace"))
	if err != nil {
		return nil, err
	}
	paths := parseTrace(string(text))
	if len(paths) == 0 {
		return nil, fmt.Errorf("strace has shown no paths: %.200q", text)
	}
	return paths, nil
}

// trace follows systemd's children, so that the start is the real one, with the unit's user and sandbox.
func (b *bench) trace(v *service) (usage, error) {
	u := usage{service: v}
	var units, users string
	err := inTurn(
		func() error {
			return b.do(b.machine, "systemd-run --collect --unit=trace "+straceCommand+" -o "+outside+"/trace -p 1",
				await(`grep -q '^TracerPid:.[1-9]' /proc/1/status`))
		},
		func() error { return b.start(v) },
		func() (err error) {
			users, err = b.ask(b.machine, "group=$(systemctl show --value -p ControlGroup "+v.unit+")",
				`ps -o user:32= -p "$(paste -sd, "/sys/fs/cgroup$group/cgroup.procs")"`)
			return err
		},
		func() (err error) {
			// A unit may leave helpers in the background. Without the wait, each run would see another part of them.
			units, err = b.ask(b.machine, "sleep 3", "systemctl stop trace",
				"systemctl show --value -p FragmentPath -p DropInPaths "+v.unit)
			return err
		},
		func() (err error) { u.paths, err = b.readTrace(); return err },
		func() error { return b.stop(v) },
	)
	u.units = strings.Fields(units)
	u.users = slices.Compact(slices.Sorted(strings.FieldsSeq(users)))
	u.users = slices.DeleteFunc(u.users, func(user string) bool { return user == "root" }) // the machine needs it
	return u, err
}
