//go:build linux

package main

import (
	"errors"
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/holdfast-ha/holdfast/test/machines"
)

// A change is something that is done to a standby, and undone later.
type change struct {
	damage, object string
	services       []*service // those that it may break
	script                    // for the standby
	shrink         string     // a disk that the standby sees at half its size
	needsCrash     bool       // a trial start cannot show its effect

	harmless bool
	onHolder script
	move     bool // all groups move first
}

// A script is a pair of shell scripts. undo must also work if do has failed half way.
type script struct{ do, undo string }

func (c change) String() string { return c.damage + ": " + c.object }

// then returns a script that does both, and undoes them in reverse order.
func (s script) then(next script) script {
	return script{strings.TrimSpace(s.do + "\n" + next.do), strings.TrimSpace(next.undo + "\n" + s.undo)}
}

// apply returns errUnfit if the change has failed and was undone.
func (c change) apply(s *site, m *machines.Machine) error {
	if c.shrink != "" {
		return m.LimitDisk(c.shrink, diskSize/2)
	}
	err := s.do(m, c.do)
	if err == nil {
		return nil
	}
	if second := c.revert(s, m); second != nil {
		return errors.Join(err, second)
	}
	return fmt.Errorf("%w: %w", errUnfit, err)
}

func (c change) revert(s *site, m *machines.Machine) error {
	if c.shrink != "" {
		return m.LimitDisk(c.shrink, 0)
	}
	return s.do(m, c.undo)
}

func quote(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

// await returns a command that waits up to 10 s for another one to succeed.
func await(command string) string {
	return "n=0; until " + command + "; do n=$((n + 1)); [ $n -lt 100 ]; sleep 0.1; done"
}

// onPath makes a script in which $f is the path, and $saved is a place for its former state.
func onPath(path, do, undo string) script {
	variables := fmt.Sprintf("f=%s saved=%s/saved-%x\n", quote(path), outside, crc32.ChecksumIEEE([]byte(path+do)))
	return script{variables + do, variables + `if [ -e $saved ] || [ -L $saved ]; then ` + undo + `; rm -rf $saved; fi`}
}

const saveCopy = `cp -aT "$f" $saved.new; mv -T $saved.new $saved; `

// edit changes a file's content. The old one returns in one step, so that nobody sees a third state.
func edit(path, command string) script {
	return onPath(path, saveCopy+command, `cp -aT $saved "$f.undo"; mv -fT "$f.undo" "$f"`)
}

// appendLine avoids >>, because even root may not open another user's file with O_CREAT in a sticky directory.
func appendLine(path, text string) script {
	return edit(path, `printf '\n%s\n' `+quote(text)+` | dd of="$f" oflag=append conv=notrunc,nocreat`)
}

func remove(path string) script {
	return onPath(path, saveCopy+`rm -r "$f"`, `rm -rf "$f"; cp -aT $saved "$f"`)
}

// lock changes a mode or an owner. The extra zeros make chmod also restore a directory's special bits.
func lock(path, command string) script {
	return onPath(path, `was=$(stat -c '%u:%g 00%a' "$f"); echo "$was" >$saved; `+command+` "$f"`,
		`read -r owner mode <$saved; chown "$owner" "$f"; chmod "$mode" "$f"`)
}

// create makes a file that must not exist yet.
func create(path, command string) script {
	return onPath(path, `[ ! -e "$f" ]; : >$saved; `+command, `rm -f "$f"`)
}

// listen starts another program on a port. The address is socat's.
func listen(port int, address string) script {
	return script{
		fmt.Sprintf("systemd-run --collect --unit=listener socat %s,fork,reuseaddr /dev/null\n", address) +
			await(fmt.Sprintf("ss -Hltn sport = :%d | grep -q .", port)),
		"systemctl stop listener || ! systemctl is-active listener",
	}
}

// filter adds a rule to the firewall.
func filter(hook, rule string) script {
	return script{
		fmt.Sprintf("nft 'table inet local { chain rules { type filter hook %s priority 0; %s; }; }'",
			hook, rule),
		"nft 'add table inet local; delete table inet local'",
	}
}
