package linux

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// LVM takes one snapshot at a time. To give them all the same point in time, their origins are suspended first, which
// also freezes their file systems. lvcreate accepts a suspended origin, and resumes it with the snapshot in place,
// while the others stay suspended.
//
// fsfreeze would not work: lvcreate freezes the file system itself, and before Linux 6.8 fails if it is already frozen.

// pauseLimit bounds how long applications wait for their volumes.
const pauseLimit = 20 * time.Second

// pauseScript suspends devices until its input closes or its timeout expires, and then resumes them. It is a separate
// process, so that it resumes them even if the daemon dies. The second resume covers a suspend that was still flushing
// during the first; cat exits only after that suspend. The marker is for the next daemon, in case this process is
// killed too.
const pauseScript = `marker=$1 limit=$2; shift 2
trap '' HUP INT TERM PIPE
resume() { for device; do dmsetup resume --noudevsync "$device" >/dev/null 2>&1 & done; wait; }
printf '%s\n' "$@" >"$marker" || exit
{
	timeout -s KILL "$limit" sh -c 'for device; do dmsetup suspend "$device" || exit; done; echo paused; cat; echo whole' sh "$@" 2>&1
	resume "$@"
} | { cat; cat >/dev/null; }
resume "$@"
rm -f "$marker"`

// A pause keeps logical volumes suspended.
type pause struct {
	process *exec.Cmd
	input   io.Closer
	output  *bufio.Reader
}

func (s *Snapshots) marker(group string) string {
	return filepath.Join(cmp.Or(s.runDir, "/run"), "holdfast-suspended-"+group)
}

func (s *Snapshots) shell(script string, args ...string) *exec.Cmd {
	cmd := exec.Command("/bin/sh", append([]string{"-c", script, "holdfast-pause"}, args...)...)
	cmd.Env = []string{"PATH=" + cmp.Or(s.path, "/usr/sbin:/usr/bin:/sbin:/bin"), "LC_ALL=C"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return cmd
}

// pause suspends the devices.
func (s *Snapshots) pause(group string, devices []string, limit time.Duration) (*pause, error) {
	seconds := strconv.FormatFloat(limit.Seconds(), 'f', -1, 64)
	cmd := s.shell(pauseScript, append([]string{s.marker(group), seconds}, devices...)...)
	input, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &pause{cmd, input, bufio.NewReader(output)}
	if said, _ := p.output.ReadString('\n'); said != "paused\n" {
		p.end()
		return nil, fmt.Errorf("the volumes could not be suspended together: %s", cmp.Or(strings.TrimSpace(said), "it took longer than "+limit.String()))
	}
	return p, nil
}

// end resumes the devices that are still suspended, and reports whether the pause lasted until now.
func (p *pause) end() (whole bool) {
	p.input.Close()
	said, _ := io.ReadAll(p.output)
	_ = p.process.Wait() // if it was killed, its marker stays
	return strings.HasPrefix(string(said), "whole\n")
}

// resumeLeft resumes the devices left suspended by a pause whose process was killed.
func (s *Snapshots) resumeLeft(group string) error {
	marker := s.marker(group)
	if _, err := os.Stat(marker); err != nil {
		return nil
	}
	const script = `while read -r device; do [ ! -e "$device" ] || dmsetup resume --noudevsync "$device" || failed=1; done <"$1"
		[ -z "$failed" ] && rm -f "$1"`
	if out, err := s.shell(script, marker).CombinedOutput(); err != nil {
		return fmt.Errorf("resume the volumes of %s, which a backup has left suspended: %w: %s", group, err, strings.TrimSpace(string(out)))
	}
	return nil
}

// flush writes out the file systems' data before the pause, which would otherwise include that time. It keeps them
// busy, so it stops when the group is due to leave.
func (s *Snapshots) flush(ctx context.Context, points []string) {
	cmd := s.shell(`exec sync -f "$@"`, points...)
	if cmd.Start() != nil {
		return // the suspend flushes in any case
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	go func() {
		_ = cmd.Wait()
		cancel()
	}()
	<-ctx.Done()
	_ = cmd.Process.Kill() // it has usually exited already
}
