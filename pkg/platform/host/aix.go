package host

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// aixSystem queries AIX's commands, real or emulated. The AIX build has not been run on AIX.
type aixSystem struct {
	commandDir string
}

func (*aixSystem) Name() string { return AIX }

// MachineID returns "", because `uname -m` names the frame, which changes when a partition is moved.
func (*aixSystem) MachineID() string { return "" }

// ask runs a read-only command. The time zone is fixed so that the same time always prints the same.
func ask(ctx context.Context, name string, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, Command(name), args...)
	cmd.Env = []string{"PATH=/usr/bin:/etc:/usr/sbin:/usr/ucb:/sbin:/bin", "LC_ALL=C", "LANG=C", "TZ=UTC0",
		"ODMDIR=" + cmp.Or(os.Getenv("ODMDIR"), "/etc/objrepos")} // where lspv and lsattr find the devices
	cmd.WaitDelay = 2 * time.Second // a helper that the command left behind may hold the pipe open
	out, err := cmd.Output()
	if err == nil {
		return out, nil
	}
	said := ""
	if e, ok := errors.AsType[*exec.ExitError](err); ok && len(bytes.TrimSpace(e.Stderr)) > 0 {
		said = ": " + string(bytes.TrimSpace(e.Stderr))
	}
	return out, fmt.Errorf("run %s %s: %w%s", cmd.Path, strings.Join(args, " "), err, said)
}

// Boot returns the time of the boot as the system has noted it (utmp, BOOT_TIME): to the minute.
func (*aixSystem) Boot(ctx context.Context) (Boot, error) {
	out, err := ask(ctx, "who", "-b")
	if err != nil {
		return Boot{}, err
	}
	return parseBoot(string(out))
}

// parseBoot parses the output of `who -b`: " . system boot Nov 14 09:01". The words before the time are in the C
// locale.
func parseBoot(text string) (Boot, error) {
	for line := range strings.Lines(text) {
		if _, at, ok := strings.Cut(line, "system boot"); ok && len(strings.Fields(at)) > 0 {
			return Boot{Mark: strings.Join(strings.Fields(at), " ")}, nil
		}
	}
	return Boot{}, errors.New("`who -b` does not show when the system was booted because /etc/utmp was emptied or is damaged; reboot the system," +
		" or set boot_id_file to a file whose content changes with each boot")
}

// Peer gets the caller's user and first group from the kernel (getpeereid of AIX 7.1).
func (*aixSystem) Peer(fd int) (int, []int, error) {
	uid, gid, err := peerIDs(fd)
	if err != nil {
		return 0, nil, err
	}
	return uid, []int{gid}, nil
}

// AwaitExit asks the kernel. If the kernel does not support that, it polls ps with increasing delays, because a start
// script may take minutes.
func (*aixSystem) AwaitExit(pid int) {
	if awaitExit(pid) == nil {
		return
	}
	awaitExitByPS(context.Background(), pid, pause)
}

const firstPause, lastPause = 20 * time.Millisecond, 500 * time.Millisecond

func pause(d time.Duration) { time.Sleep(d) }

// awaitExitByPS polls until the child is a zombie or is gone.
func awaitExitByPS(ctx context.Context, pid int, pause func(time.Duration)) {
	for wait := firstPause; ; wait = min(wait*3/2, lastPause) {
		list, err := Processes(ctx, pid)
		if err == nil && (len(list) == 0 || list[0].Zombie) {
			return
		}
		pause(wait)
	}
}

// A Process is one line of `ps`.
type Process struct {
	PID     int
	Parent  int           // set only by ProcessesWithParents
	User    string        // the user's number: ps cuts names at eight characters
	Zombie  bool          // it has ended and was not reaped
	Elapsed time.Duration // since its start, rounded down
	Command string        // as the kernel keeps it
	Args    []string
}

// psColumns uses one -o per column. POSIX treats everything after the first = of an -o as a single heading, and only
// Linux's ps splits it.
var psColumns = []string{"-o", "pid=", "-o", "uid=", "-o", "stat=", "-o", "etime=", "-o", "comm=", "-o", "args="}

// Processes lists the process with this pid, or all processes if pid is 0. A missing process is omitted and is not an
// error.
func Processes(ctx context.Context, pid int) ([]Process, error) {
	gone := func() bool { return pid != 0 && syscall.Kill(pid, 0) == syscall.ESRCH }
	if gone() {
		return nil, nil
	}
	selection := []string{"-e"}
	if pid != 0 {
		selection = []string{"-p", strconv.Itoa(pid)}
	}
	out, err := ask(ctx, "ps", append(selection, psColumns...)...)
	if err != nil && gone() { // meanwhile; ps may say so on its error output
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return parseProcesses(out), nil
}

// ProcessesWithParents lists all processes, each with its parent.
func ProcessesWithParents(ctx context.Context) ([]Process, error) {
	out, err := ask(ctx, "ps", append([]string{"-e", "-o", "ppid="}, psColumns...)...)
	if err != nil {
		return nil, err
	}
	var list []Process
	for line := range bytes.Lines(out) {
		parent, rest, _ := bytes.Cut(bytes.TrimSpace(line), []byte(" "))
		for _, p := range parseProcesses(rest) {
			p.Parent, _ = strconv.Atoi(string(parent))
			list = append(list, p)
		}
	}
	return list, nil
}

func parseProcesses(text []byte) []Process {
	var list []Process
	s := bufio.NewScanner(bytes.NewReader(text))
	s.Buffer(nil, 16<<20)
	for s.Scan() {
		f := strings.Fields(s.Text())
		if len(f) < 4 { // a zombie has no names
			continue
		}
		pid, err := strconv.Atoi(f[0])
		if err != nil {
			continue
		}
		p := Process{PID: pid, User: f[1], Zombie: strings.HasPrefix(f[2], "Z"), Elapsed: elapsed(f[3])}
		if len(f) > 4 {
			p.Command, p.Args = f[4], f[5:]
		}
		list = append(list, p)
	}
	return list
}

// elapsed parses an etime value, [[days-]hours:]minutes:seconds.
func elapsed(text string) time.Duration {
	var days, sum int64
	if d, rest, ok := strings.Cut(text, "-"); ok {
		days, _ = strconv.ParseInt(d, 10, 64)
		text = rest
	}
	for part := range strings.SplitSeq(text, ":") {
		n, _ := strconv.ParseInt(part, 10, 64)
		sum = sum*60 + n
	}
	return time.Duration(days*86400+sum) * time.Second
}

// Environments returns the values of a variable in the environments of all processes that have it, as `ps eww` shows
// them.
func Environments(ctx context.Context, variable string) (map[int]string, error) {
	out, err := ask(ctx, "ps", "axeww")
	if err != nil {
		return nil, err
	}
	all := map[int]string{}
	s := bufio.NewScanner(bytes.NewReader(out))
	s.Buffer(nil, 16<<20)
	for s.Scan() {
		f := strings.Fields(s.Text())
		_, value, found := strings.Cut(s.Text(), " "+variable+"=")
		value, _, _ = strings.Cut(value, " ")
		if len(f) == 0 || !found {
			continue
		}
		if pid, err := strconv.Atoi(f[0]); err == nil {
			all[pid] = value
		}
	}
	return all, s.Err()
}

// SlewCommand makes AIX's time service slow the clock instead of setting it back.
const SlewCommand = "chssys -s xntpd -a -x; stopsrc -s xntpd; startsrc -s xntpd"

// TimeService reports whether a time service runs on AIX, and whether it is configured never to step the clock back
// (the -x option of xntpd and ntpd4).
func TimeService(ctx context.Context) (running, slews bool, err error) {
	all, err := Processes(ctx, 0)
	for _, p := range all {
		if len(p.Args) > 0 && slices.Contains([]string{"xntpd", "ntpd", "ntpd4", "chronyd"}, filepath.Base(p.Args[0])) {
			running = true
			slews = slews || slices.Contains(p.Args[1:], "-x")
		}
	}
	return running, slews, err
}
