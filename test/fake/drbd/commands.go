package drbd

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Blocked implements the executor's Runner.
func (m *Machine) Blocked(executor.Scope) error { return nil }

// Unfinished implements the executor's Runner. Each command ends at once.
func (m *Machine) Unfinished(executor.Scope) []executor.Record { return nil }

// Run implements the executor's Runner.
func (m *Machine) Run(ctx context.Context, c executor.Command) executor.Outcome {
	line := filepath.Base(c.Path) + " " + strings.Join(c.Args, " ")
	var before func(string)
	if m.pair.do(func() { before = m.before }); before != nil {
		before(line)
	}
	if ctx.Err() != nil {
		return executor.Outcome{Exit: -1, Err: context.Cause(ctx)}
	}
	out := executor.Outcome{Executed: true}
	m.pair.do(func() {
		if !c.Unrecorded {
			m.commands = append(m.commands, line)
		}
		out.Output, out.Exit = m.play(strings.Fields(line))
	})
	if out.Exit != 0 {
		out.Err = fmt.Errorf("%s ended with exit status %d: %q", c.Path, out.Exit, out.LastLine())
	}
	return out
}

// Type runs a command line, as an administrator would.
func (m *Machine) Type(line string) (output string, exit int) {
	m.pair.do(func() { output, exit = m.play(strings.Fields(line)) })
	return output, exit
}

// known lists the options of each command of drbdsetup, as far as they are played, and arguments how many others it has.
var (
	diskOptions = "on-io-error fencing c-plan-ahead c-fill-target c-min-rate c-max-rate"
	known       = map[string]string{"events2": "now statistics", "attach": diskOptions, "disk-options": diskOptions, "primary": "force", "disconnect": "force",
		"verify":  "start",
		"connect": "protocol ping-int ping-timeout timeout ko-count connect-int max-buffers verify-alg cram-hmac-alg shared-secret discard-my-data"}
	arguments = map[string]int{"events2": 1, "show": 1, "new-resource": 1, "new-minor": 3, "attach": 4, "disk-options": 1, "primary": 1, "secondary": 1,
		"connect": 3, "disconnect": 2, "resume-io": 1, "down": 1, "verify": 1}
)

func (m *Machine) play(words []string) (string, int) {
	options := map[string]string{}
	args := slices.DeleteFunc(slices.Clone(words[1:]), func(w string) bool {
		name, value, _ := strings.Cut(strings.TrimPrefix(w, "--"), "=")
		if strings.HasPrefix(w, "--") {
			options[name] = value
		}
		return strings.HasPrefix(w, "--")
	})
	if m.off {
		return "the machine has no power", 255
	}
	switch words[0] {
	case "modprobe":
		if _, dry := options["dry-run"]; !dry {
			m.loaded = true
		}
		return "", 0
	case "blkid":
		return "", 2 // the executor recognises ext4 by itself
	case "mkfs.ext4":
		return m.makeFileSystem(args[0])
	case "drbdadm":
		if _, err := os.Stat(m.Root + "/etc/drbd.d/rival.res"); err == nil {
			return "drbd.d/rival.res:4: conflicting use of IP '10.0.0.1:7788' ...\n", 10
		}
		return "", 0
	case "drbdmeta":
		return m.meta(args)
	}
	known, arguments, setup := known, arguments, m.setup
	if m.pair.nine {
		known, arguments, setup = knownNine, argumentsNine, m.setupNine
	}
	for name := range options {
		if !slices.Contains(strings.Fields(known[args[0]]), name) {
			return "drbdsetup: unrecognized option '--" + name + "'\n", 20
		}
	}
	if want, ok := arguments[args[0]]; !ok || want != len(args)-1 {
		return "invalid command\n", 20
	}
	return setup(args[0], args[1:], options)
}

func (m *Machine) makeFileSystem(device string) (string, int) {
	if m.resource == nil || !m.primary || device != "/dev/drbd"+m.minor {
		return "mkfs.ext4: Wrong medium type while trying to determine filesystem size\n", 1
	}
	m.writeAt(Ext4(usableKiB<<10), 0)
	return "", 0
}

// Ext4 returns the start of a file system of that size.
func Ext4(bytes uint32) []byte {
	b := make([]byte, 2048)
	binary.LittleEndian.PutUint32(b[1024+4:], bytes>>10)
	binary.LittleEndian.PutUint16(b[1024+0x38:], 0xef53)
	return b
}

func (m *Machine) meta(args []string) (string, int) {
	nine := len(args) > 4 && args[1] == "v09"
	want := 5
	if nine && args[4] == "create-md" {
		want++ // the number of peers
	}
	switch {
	case len(args) != want || args[1] != "v08" && !nine || args[2] != m.Disk || args[3] != "internal":
		return "USAGE: drbdmeta [--force] DEVICE FORMAT [FORMAT ARGS...] COMMAND [CMD ARGS...]\n", 20
	case m.attached():
		return "Device '" + args[0] + "' is configured!\n", 20
	case m.broken:
		return "pread(5,...,4096,33550336) in v08_md_open failed: Input/output error\n", 10
	case args[4] == "create-md":
		m.change(func(md *metadata) { *md = metadata{current: justCreated, nine: nine} })
		return "New drbd meta data block successfully created.\n", 0
	case m.metadata().current == 0 || m.metadata().nine != nine:
		return "No valid meta data found\n", 1
	}
	m.change(func(md *metadata) { md.unclean = false })
	return "", 0
}

// configured reports whether drbdadm would find the device, which the kernel's handlers need.
func (m *Machine) configured() bool {
	include, _ := os.ReadFile(m.Root + "/etc/drbd.d/holdfast.res")
	_, pattern, _ := strings.Cut(string(include), `include "`)
	files, _ := filepath.Glob(strings.TrimSuffix(pattern, "\";\n"))
	_, rival := os.Stat(m.Root + "/etc/drbd.d/rival.res")
	return rival != nil && slices.ContainsFunc(files, func(name string) bool {
		text, _ := os.ReadFile(name)
		here, there, _ := strings.Cut(string(text), "on holdfast-peer")
		return strings.Contains(here, "device minor "+m.minor+";") &&
			(!m.pair.nine || strings.Contains(here, "node-id "+m.number+";") && strings.Contains(there, "node-id "+m.peerNumber+";"))
	})
}

func (m *Machine) setup(op string, args []string, options map[string]string) (string, int) {
	_, force := options["force"]
	switch {
	case op == "events2":
		return m.events(), 0
	case op == "new-resource" && m.resource == nil:
		m.resource = &resource{name: args[0], connection: "StandAlone", replication: "Off", peerDisk: "DUnknown"}
		return "", 0
	case op == "new-resource", op == "down" && m.resource == nil:
		return "", 0
	case op == "disconnect":
		return m.disconnect(args[0], args[1], force)
	case m.resource == nil || slices.Contains([]string{"show", "new-minor", "connect", "down"}, op) && args[0] != m.name:
		return args[0] + ": Failure: (158) Unknown resource\n", 10
	case op == "show":
		return m.show(), 0
	case op == "new-minor":
		m.minor, m.disk = args[1], "Diskless"
		return "", 0
	case op == "connect" && m.connection != "StandAlone":
		return m.name + ": Failure: (102) Local address(port) already in use.\n", 10
	case op == "connect":
		_, m.discard = options["discard-my-data"]
		m.connection, m.local, m.remote, m.secret = "Connecting", args[1], args[2], options["shared-secret"]
		return "", 0
	case op == "down":
		if out, exit := m.setup("secondary", []string{m.minor}, nil); exit != 0 {
			return out, exit
		}
		m.disconnect(m.local, m.remote, false)
		m.noteUse()
		m.resource = nil
		return "", 0
	case args[0] != m.minor:
		return args[0] + ": Failure: (127) Device minor not allocated\n", 10
	}
	return m.device(op, options)
}

func (m *Machine) device(op string, options map[string]string) (string, int) {
	_, force := options["force"]
	switch op {
	case "attach":
		return m.attach(options)
	case "disk-options":
		if !m.attached() {
			return m.minor + ": Failure: (138) Device does not have a disk-config\n", 10
		}
		m.fencing = options["fencing"] == "resource-and-stonith"
	case "primary":
		return m.promote(force)
	case "secondary":
		if m.open {
			return m.minor + ": State change failed: (-12) Device is held open by someone\n", 11
		}
		m.primary = false
	case "verify":
		if m.replication != "Established" {
			return m.minor + ": State change failed: (-15) Need a connection to start verify or resync\n", 11
		}
		m.verify()
	case "resume-io":
		if m.frozen {
			m.frozen = false
			m.diverge()
			m.confirm()
		}
	}
	return "", 0
}

func (m *Machine) attach(options map[string]string) (string, int) {
	switch md := m.metadata(); {
	case m.attached():
		return m.minor + ": Failure: (124) Device is attached to a disk (use detach first)\n", 10
	case m.broken:
		return m.minor + ": Failure: (118) IO error(s) occurred during initial access to meta-data.\n", 10
	case md.current == 0, md.nine != m.pair.nine, md.nine && !m.claimMetadata():
		return m.minor + ": Failure: (119) No valid meta-data signature found.\n\n\t==> Use 'drbdadm create-md res' to initialize meta-data area. <==\n\n", 10
	case md.unclean:
		return m.minor + ": Failure: (165) Unclean meta-data found.\nYou need to 'drbdadm apply-al res'\n\n", 10
	case !md.whole:
		m.disk = "Inconsistent"
	case !md.fresh:
		m.disk = "Outdated"
	default:
		m.disk = "Consistent"
	}
	if !m.pair.nine {
		m.fencing = options["fencing"] == "resource-and-stonith"
	}
	m.change(func(md *metadata) { md.unclean = true })
	return "", 0
}

// promote plays a fence-peer handler that fails.
func (m *Machine) promote(force bool) (string, int) {
	usable := m.disk == "UpToDate" || m.disk == "Consistent" && !m.fencing || m.attached() && force
	switch {
	case m.connected() && m.peer.primary:
		return m.minor + ": State change failed: (-1) Multiple primaries not allowed by config\n", 11
	case m.connected() && m.peerDisk == "UpToDate": // even a half-copied disk, which then reads from its peer
	case !usable:
		return m.minor + ": State change failed: (-2) Need access to UpToDate data\n", 17
	case !m.connected() && m.fencing && m.peerDisk == "DUnknown" && !force:
		return m.minor + ": State change failed: (-7) Refusing to be Primary while peer is not outdated\n", 11
	case m.pair.nine && m.disk == "UpToDate":
		m.due = true
	default:
		m.setDisk("UpToDate")
		m.diverge()
	}
	m.primary, m.discard = true, false
	return "", 0
}

func (m *Machine) disconnect(local, remote string, force bool) (string, int) {
	if m.resource == nil || m.connection == "StandAlone" || local != m.local || remote != m.remote {
		return "??: Failure: (162) Invalid configuration request\nadditional info from kernel:\nunknown connection\n", 10
	}
	if m.connected() {
		for _, x := range m.pair.Machines {
			if !force && x.peer.primary && x.disk == "UpToDate" {
				x.setDisk("Outdated")
			}
		}
		m.lose()
		m.peer.lose()
	}
	m.connection = "StandAlone"
	return "", 0
}

func (m *Machine) events() string {
	if m.resource == nil {
		return "exists -\n"
	}
	role := map[bool]string{true: "Primary", false: "Secondary"}
	peer, peerRole, behind := cmp.Or(m.peerNumber, "0"), "Unknown", 0
	if m.connected() {
		peerRole = role[m.peer.primary]
	}
	if strings.HasPrefix(m.replication, "Sync") || m.differs {
		behind = usableKiB / 4
	}
	text := fmt.Sprintf("exists resource name:%s role:%s suspended:%s write-ordering:flush\n", m.name, role[m.primary], map[bool]string{true: "fencing", false: "no"}[m.frozen]) +
		fmt.Sprintf("exists connection name:%s peer-node-id:%s connection:%s role:%s congested:no\n", m.name, peer, m.connection, peerRole)
	if m.minor != "" {
		text += fmt.Sprintf("exists device name:%s volume:0 minor:%s disk:%s size:%d read:0 written:0 al-suspended:no blocked:no\n", m.name, m.minor, m.disk, usableKiB) +
			fmt.Sprintf("exists peer-device name:%s peer-node-id:%s volume:0 replication:%s peer-disk:%s resync-suspended:no out-of-sync:%d pending:0\n",
				m.name, peer, m.replication, m.peerDisk, behind)
	}
	return text + "exists -\n"
}

// summarise keeps /proc/drbd up to date. Of the states without a connection, it knows only one.
func (m *Machine) summarise() {
	if !m.loaded {
		return
	}
	text := "version: 8.4.11 (api:1/proto:86-101)\nsrcversion: 38031647EEF756E2E7AF5CF \n"
	if m.pair.nine {
		text = "version: 9.2.19 (api:2/proto:118-124)\n"
	} else if m.resource != nil && m.minor != "" {
		role := map[bool]string{true: "Primary", false: "Secondary"}
		connection, peerRole := "WFConnection", "Unknown"
		if m.connected() {
			connection, peerRole = strings.Replace(m.replication, "Established", "Connected", 1), role[m.peer.primary]
		}
		text += fmt.Sprintf("\n%s: cs:%s ro:%s/%s ds:%s/%s C %s-----\n", m.minor, connection, role[m.primary], peerRole, m.disk, m.peerDisk,
			map[bool]string{true: "s", false: "r"}[m.frozen])
	}
	if text != m.summary {
		m.summary = text
		m.pair.check(errors.Join(os.WriteFile(m.Root+"/proc/new", []byte(text), 0o600), os.Rename(m.Root+"/proc/new", m.Root+"/proc/drbd")))
	}
}

func (m *Machine) show() string {
	if m.pair.nine {
		return m.showNine()
	}
	if m.connection == "StandAlone" {
		return "resource " + m.name + " {\n    _this_host {\n    }\n}\n"
	}
	return fmt.Sprintf("resource %s {\n    _remote_host {\n        address\t\t\t%s;\n    }\n    _this_host {\n        address\t\t\t%s;\n    }\n}\n",
		m.name, strings.Replace(m.remote, ":", " ", 1), strings.Replace(m.local, ":", " ", 1))
}
