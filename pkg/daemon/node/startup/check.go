package startup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/breakglass"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/diskspace"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// The daemon's requirements on its machine, checked one by one before any cluster exists. Each check uses the daemon's
// own function if there is one, so a daemon that fails to start prints the same message.

// A Finding is the result of one check.
type Finding struct {
	Point string
	Grade Grade
	Text  string // what works, or one sentence on what is missing and what to do
}

// A Grade is the severity of a finding.
type Grade int

// The grades.
const (
	Well    Grade = iota
	Notable       // the daemon works, but the operator should know
	Missing       // the daemon would not work
)

// SystemCheck holds the options of CheckSystem.
type SystemCheck struct {
	Node *config.Node
	// Volume is a disk that is to become the repository volume. If it is empty, no disk is checked.
	Volume string
	Clock  lease.Clock // defaults to the machine's clock
}

// CheckSystem checks everything that the daemon needs from this machine. It makes no lasting change, and does not
// disturb a running daemon.
func CheckSystem(ctx context.Context, o SystemCheck) []Finding {
	if o.Clock == nil {
		o.Clock = deadman.BootClock{}
	}
	c := &systemCheck{SystemCheck: o}
	c.user()
	c.directories()
	c.boot(ctx)
	c.clocks(ctx)
	release, free := c.lock()
	if free {
		c.callers()
		c.ports()
	}
	if o.Node.Witness {
		release()
		if o.Volume != "" {
			c.add("repository", Missing, "a witness does not use the repository volume. Check the disk on a node that runs groups")
		}
		return c.found
	}
	c.watchdog(ctx, free)
	release() // before reading a disk, which may hang: a starting daemon cannot wait, because its lease runs out
	c.commands()
	if o.Volume != "" {
		c.volume()
	}
	return c.found
}

type systemCheck struct {
	SystemCheck
	found []Finding
}

func (c *systemCheck) add(point string, g Grade, format string, args ...any) {
	c.found = append(c.found, Finding{Point: point, Grade: g, Text: fmt.Sprintf(format, args...)})
}

// tried adds the result of a check that either passes or finds something missing.
func (c *systemCheck) tried(point string, err error, well string, args ...any) bool {
	if err != nil {
		c.add(point, Missing, "%v", err)
		return false
	}
	c.add(point, Well, well, args...)
	return true
}

func (c *systemCheck) user() {
	switch uid := os.Geteuid(); {
	case c.Node.Witness:
		c.add("user", Well, "user %d; a witness needs neither root nor a watchdog", uid)
	case uid != 0:
		c.add("user", Missing, "the daemon must run as root, because it mounts file systems, sets addresses and ends processes. This is user %d", uid)
	default:
		c.add("user", Well, "root")
	}
}

// directories checks the directories as the daemon does, and removes those that it had to create.
func (c *systemCheck) directories() {
	for _, d := range []struct{ key, path string }{{"state_dir", c.Node.StateDir}, {"run_dir", c.Node.RunDir}, {"log_dir", c.Node.LogDir}} {
		made := missingBelow(d.path)
		err := diskspace.CheckDir(d.path)
		if err == nil {
			err = durable.SyncDir(d.path)
		}
		room, roomErr := diskspace.Look(d.path)
		removeAll(made)
		if !c.tried(d.key, err, "the daemon can write to %s", d.path) || roomErr != nil || d.key == "run_dir" {
			continue
		}
		if room.Level() != diskspace.Enough {
			why := "a node with a full disk hands over its groups"
			if c.Node.Witness {
				why = "a witness with a full disk cannot vote"
			}
			c.add(d.key, Notable, "only %d MiB are free in %s. Free some space, because %s", room.Free>>20, d.path, why)
		}
	}
}

// missingBelow lists the directories of a path that do not exist, deepest first.
func missingBelow(path string) []string {
	var out []string
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		out = append(out, path)
	}
	return out
}

// removeAll removes those of the directories that are empty.
func removeAll(dirs []string) {
	for _, dir := range dirs {
		_ = os.Remove(dir)
	}
}

func (c *systemCheck) boot(ctx context.Context) {
	b, err := lookAtBoot(ctx, c.Node)
	if !c.tried("boot id", err, "the id of this boot is known (%s)", b.Mark) || c.Node.BootIDFile == "" {
		return
	}
	info, err := os.Stat(c.Node.BootIDFile)
	if up := time.Duration(c.Clock.Now()); err == nil && time.Since(info.ModTime()) > up+time.Minute {
		c.add("boot id", Notable, "the file %s is older than this boot. If its content never changes, the cluster does not notice a reboot. Write it at each boot, "+
			"or remove boot_id_file from the node file", c.Node.BootIDFile)
	}
}

// clocks checks the time, which certificates depend on. On AIX, Go's timers follow the wall clock, so setting it back
// stalls them for that long.
func (c *systemCheck) clocks(ctx context.Context) {
	if now := time.Now(); now.Year() < 2025 {
		c.add("clock", Notable, "the clock shows %s, but the certificates between the nodes are not valid at that time. Set the clock", now.Format(time.DateOnly))
		return
	}
	if !host.OnAIX() {
		c.add("clock", Well, "%s", time.Now().Format(time.RFC3339))
		return
	}
	running, slews, err := host.TimeService(ctx)
	switch {
	case err != nil:
		c.add("clock", Notable, "cannot find out whether a time service may set the clock back: %v", err)
	case !running:
		c.add("clock", Notable, "no time service runs. If somebody sets the clock back, this node sends no heartbeats for that long, and the others consider it dead: "+
			"run xntpd with -x: %s", host.SlewCommand)
	case !slews:
		c.add("clock", Notable, "the time service may set the clock back in one step. Then this node sends no heartbeats for that long, and the others consider it dead: "+
			"run xntpd with -x, which slows the clock instead: %s", host.SlewCommand)
	default:
		c.add("clock", Well, "%s, and the time service never sets it back in one step", time.Now().Format(time.RFC3339))
	}
}

// lock takes the machine's lock, so that no daemon starts meanwhile. free is false if a daemon is running, or if that
// cannot be determined.
func (c *systemCheck) lock() (release func(), free bool) {
	if _, err := os.Stat(c.Node.StateDir); err != nil {
		return func() {}, true // the daemon never ran here
	}
	f, err := os.Open(filepath.Join(c.Node.StateDir, "daemon.lock"))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return func() {}, true
	case err != nil: // not root: the daemon's ports would seem to belong to another program
		c.add("daemon", Notable, "cannot find out whether it runs, so its ports, its socket and its deadman were not tested: %v", err)
		return func() {}, false
	}
	f.Close()
	release, err = breakglass.HoldMachine(c.Node)
	switch {
	case err == nil:
		return release, true
	case errors.Is(err, breakglass.ErrMachineHeld):
		c.add("daemon", Well, "it runs on this node, so its ports, its socket and its deadman were not tested")
	default:
		c.add("daemon", Missing, "%v", err)
	}
	return func() {}, false
}

// callers opens a socket in the run directory as the daemon does, and checks that the caller can be identified.
func (c *systemCheck) callers() {
	made := missingBelow(c.Node.RunDir)
	defer removeAll(made)
	if err := os.MkdirAll(c.Node.RunDir, 0o755); err != nil {
		return // already reported
	}
	path := filepath.Join(c.Node.RunDir, "check.sock")
	c.tried("socket", apiserver.TryCallers(path), "the system names the caller of the socket")
}

// ports binds each port once, as the daemon does when the node is a member.
func (c *systemCheck) ports() {
	n := c.Node
	addresses := n.Listen
	if len(addresses) == 0 {
		addresses = []string{""}
	}
	before := len(c.found)
	for _, p := range []struct {
		key       string
		port      int
		datagrams bool
	}{{"port", n.Port, false}, {"gossip_port", n.GossipPort, true}, {"voter_port", n.VoterPort, false}, {"voter_port", n.VoterPort + 1, false}} {
		if n.Witness && p.key == "voter_port" {
			continue
		}
		for _, a := range addresses {
			at := net.JoinHostPort(a, strconv.Itoa(p.port))
			err := tryPort(at)
			if err == nil && p.datagrams {
				err = tryDatagrams(at)
			}
			switch {
			case errors.Is(err, syscall.EADDRNOTAVAIL):
				c.add("ports", Notable, "this machine does not have the address %s now. The daemon waits for it; if it never comes, correct listen in the node file", a)
			case err != nil:
				c.add("ports", Missing, "%v", portTrouble(p.key, at, err))
			}
		}
	}
	if n.Metrics != "" {
		if err := tryPort(n.Metrics); err != nil {
			c.add("ports", Notable, "%v", metricsTrouble(n.Metrics, err))
		}
	}
	switch {
	case len(c.found) > before:
	case n.Witness:
		c.add("ports", Well, "%d and %d are free", n.Port, n.GossipPort)
	default:
		c.add("ports", Well, "%d, %d, %d and %d are free", n.Port, n.GossipPort, n.VoterPort, n.VoterPort+1)
	}
}

// PortTaken reports whether another process listens where this node must listen for the other nodes.
func PortTaken(n *config.Node) bool {
	taken := func(address string) bool {
		return errors.Is(tryPort(net.JoinHostPort(address, strconv.Itoa(n.Port))), syscall.EADDRINUSE)
	}
	return len(n.Listen) == 0 && taken("") || slices.ContainsFunc(n.Listen, taken)
}

func tryPort(at string) error {
	l, err := net.Listen("tcp", at)
	if err == nil {
		err = l.Close()
	}
	return err
}

func tryDatagrams(at string) error {
	l, err := net.ListenPacket("udp", at)
	if err == nil {
		err = l.Close()
	}
	return err
}

// portTrouble returns an error that says what to do about a port between nodes. For the first port, package peer gives
// the same message when the daemon starts.
func portTrouble(key, at string, err error) error {
	if key != "port" {
		at += " (" + key + ")"
	}
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("cannot listen for other nodes on %s: the port is in use by another process. Stop it, or choose another port: %w", at, err)
	}
	return fmt.Errorf("cannot listen for other nodes on %s: %w", at, err)
}

func metricsTrouble(at string, err error) error {
	return fmt.Errorf("cannot listen for metrics on %s: %w. Choose another address (metrics: in the node file), or free the port", at, err)
}

// watchdog reports what would reset this node when its lease runs out.
func (c *systemCheck) watchdog(ctx context.Context, free bool) {
	d := c.Node.Deadman
	if d.Backend == config.BackendNone {
		c.add("deadman", Notable, "the node file sets none. Nothing resets this node when it loses its lease, so use this only for a cluster of one node")
		return
	}
	if host.OnAIX() && (d.Backend == config.BackendWatchdog || d.Backend == config.BackendReboot) {
		c.add("deadman", Missing, "the deadman backend %s does not exist on AIX. Set deadman.backend in the node file to halt, or remove deadman from it", d.Backend)
		return
	}
	if !free {
		return
	}
	start := "systemctl start holdfast-deadman"
	if host.OnAIX() {
		start = "startsrc -s hfdeadman"
	}
	ctx, cancel := context.WithTimeout(ctx, breakglass.HoldPatience/2) // it answers at once, and the machine's lock is held
	defer cancel()
	info, err := deadman.Look(ctx, d.Socket)
	if err != nil {
		if d.Backend == config.BackendWatchdog {
			if _, err := os.Stat(d.Device); err != nil {
				c.add("deadman", Missing, "there is no watchdog %s to reset this node when its lease ends. A virtual machine gets "+
					"one from its hypervisor, a physical machine can use softdog: systemctl enable --now holdfast-softdog", d.Device)
				return
			}
		}
		c.add("deadman", Notable, "it does not run (no answer on %s), and without it this node cannot run groups: %s", d.Socket, start)
		return
	}
	if info.Class == lease.Independent {
		c.add("deadman", Well, "the watchdog resets this node by itself after %v", info.Watchdog)
	} else {
		c.add("deadman", Notable, "it runs without a watchdog device, so the silence of this node does not prove that it is dead. After a crash its groups start elsewhere only when "+
			"a fence device has switched it off, or you confirm that it is down")
	}
	for _, w := range info.Warnings {
		c.add("deadman", Notable, "%s", w)
	}
}

// aixCommands are the commands that every service needs. Others are checked when a definition uses them.
var aixCommands = []string{"ps", "who", "id", "ifconfig", "entstat", "arp", "mount", "umount", "fsck", "fuser", "lsvg", "lspv", "varyonvg", "varyoffvg", "importvg",
	"chvg", "lsfs", "lsdev", "lsattr", "getconf", "lssrc", "startsrc", "stopsrc"}

func (c *systemCheck) commands() {
	want := []string{"/bin/sh"}
	if host.OnAIX() {
		want = nil
		for _, name := range aixCommands {
			want = append(want, host.Command(name))
		}
	}
	missing := slices.DeleteFunc(want, func(path string) bool {
		info, err := os.Stat(path)
		return err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o111 != 0
	})
	if len(missing) > 0 {
		c.add("commands", Missing, "the daemon needs %s, which this system does not have. Install the missing packages", strings.Join(missing, ", "))
		return
	}
	c.add("commands", Well, "all are there")
}

// volume reads from the disk, and writes nothing.
func (c *systemCheck) volume() {
	if err := repository.CheckDisk(context.Background(), c.Volume); err != nil {
		c.add("repository", Missing, "%v", err)
		return
	}
	d, size, err := repository.OpenDevice(c.Volume, false, false)
	if err != nil {
		c.add("repository", Missing, "%v", err)
		return
	}
	defer d.Close()
	if size < repository.MinSize {
		c.add("repository", Missing, "%s has %d MiB, but a repository volume needs %d. Choose a larger disk", c.Volume, size>>20, repository.MinSize>>20)
		return
	}
	has, err := repository.Signature(c.Volume)
	switch {
	case err != nil:
		c.add("repository", Missing, "%v", err)
	case has != "":
		c.add("repository", Notable, "the daemon can read %s. It contains %s, and is formatted only with OVERWRITE=yes", c.Volume, has)
	default:
		c.add("repository", Well, "the daemon can read %s. It is large enough and has no known content", c.Volume)
	}
}

// DeadmanStart returns the command that starts the deadman.
func DeadmanStart() string {
	if host.OnAIX() {
		return "startsrc -s hfdeadman"
	}
	return "systemctl start holdfast-deadman"
}

// DeadmanHint returns instructions for inspecting the deadman on this system.
func DeadmanHint() string {
	if host.OnAIX() {
		return "lssrc -s hfdeadman; clstrmgrd --check"
	}
	return "systemctl status holdfast-deadman; clstrmgrd --check"
}
