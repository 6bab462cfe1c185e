package aix

import (
	"fmt"
	"slices"
)

// Sure says how certain it is that AIX behaves like the emulator.
type Sure string

// The levels of evidence for a behaviour.
const (
	Proven  Sure = "proven"  // the source shows exactly this
	Likely  Sure = "likely"  // it follows from what the source says
	Guessed Sure = "guessed" // nothing published was found, so do not rely on it
)

// A Belief is one assumption that the emulator makes about AIX, with its source.
type Belief struct {
	What, Source string
	Sure         Sure
}

// A Question is a point on which sources disagree or are silent. The emulator can give each of the answers, and the
// executors must cope with all of them.
type Question struct {
	Name    string
	Asks    string
	Answers []string // the first is the emulator's default
	Source  string
	Settles string // the command in deploy/aix/capture.sh whose output settles it
}

// Questions lists all open questions.
var Questions = []Question{
	{"mount-log", "does mount look for the log in /etc/filesystems when it is given device and directory?", []string{"no", "yes"},
		"IBM's page on mount looks the entry up when one of the two is given; ibm.com/support/pages/node/670023 shows 0506-322 without an entry", `mount -v jfs2 "/dev/$VOLUME" "$POINT"`},
	{"umount-busy", "what does umount say of a busy file system in the C locale?", []string{"Device busy", "A device is already mounted or cannot be unmounted"},
		"both in IBM's old note \"File systems that cannot be unmounted\"", `umount "$POINT"`},
	{"reserved-disks", "what does varyonvg say when another node's reserve is on the disks?", []string{"0516-013", "0516-024", "0516-052"},
		"one example log has 0516-013; the others are what is known of disks that do not answer", "varyonvg"},
	{"holder-noted", "which volume groups need varyonvg -O after their holder has crashed?", []string{"all", "concurrent-capable", "none"},
		"IBM's pages list the flag; PowerHA's logs and recovery scripts use it", "varyonvg"},
	{"minority-missing", "what does varyonvg say when quorum is off and a minority of the disks is missing?", []string{"0516-056", "0516-052"},
		"IBM's page says that it fails, but gives no message", "varyonvg -n $SPARE"},
	{"forced-state", "in which state does varyonvg -f leave the disks that it cannot read?", []string{"removed", "missing"}, fromMemory, "lsvg -L -p $SPARE"},
	{"map-from-disk", "does lsvg -M -n DISK list the partitions while the volume group is varied off?", []string{"yes", "without-stale", "no"},
		"from memory, -n reads the disk's descriptor area", `lsvg -L -M -n "$DISK"`},
	{"mount-column", "from where does lsvg -l take the mount point?", []string{"label", "stanza"},
		"from memory, lslv shows a label beside the mount point N/A if /etc/filesystems has no entry", `lsvg -L -l "$g"`},
	{"sync-lock", "does syncvg hold the volume group's lock, and leave it behind when it is killed?", []string{"no", "yes"},
		"no source was found", "lsvg $SPARE"},
	{"lost-disk-listed", "does lspv list a disk that does not answer?", []string{"no", "yes"},
		"IBM's page lists the available ones; a disk that fails probably stays Available until the next boot", "lspv"},
	{"script-name", "what does ps show as the name (comm) of a running shell script?", []string{"ksh", "script"},
		"ksh in a real ps of 7.3 (openITCOCKPIT agent's tests), which know a script by its own name, too", "ps -e -o comm"},
	{"ps-headings", "does ps -o a=,b= split where a comma follows the equals sign?", []string{"no", "yes"},
		"POSIX: all behind the first = is one heading; cfengine's line for AIX has such a list", "ps -o pid=,stat= -p 1"},
	{"no-options", "what does lsfs -c show of a file system without mount options?", []string{"--", ""}, "lsfs without -c shows --", "lsfs -c"},
	{"lan-state", "how does entstat show the link of a virtual adapter?", []string{"LAN State: Operational", "LAN state(14): LAN_OPERATIONAL"},
		"the first in gopsutil's sample, the second on a 7.3 (openITCOCKPIT agent's tests)", `entstat -d "$i"`},
	{"dead-uplink", "which Bridge Status does entstat show when the uplink is down?", []string{"Down", "Unknown"},
		"assumed: no output with a dead uplink was found", `entstat -d "$i"`},
	{"name-length", "how long may the name of an error notification object be?", []string{"15", "16"}, "IBM's page on errnotify gives no length", "odmshow errnotify"},
}

// Answers lists the possible answers to a question.
func Answers(question string) []string {
	at := slices.IndexFunc(Questions, func(q Question) bool { return q.Name == question })
	if at < 0 {
		panic("aixemu: there is no question " + question)
	}
	return Questions[at].Answers
}

// answer returns the configured answer to a question.
func (c Config) answer(question string) string {
	all := Answers(question)
	a, set := c.Answers[question]
	if !set {
		return all[0]
	}
	if !slices.Contains(all, a) {
		panic(fmt.Sprintf("aixemu: %q is no answer to %s", a, question))
	}
	return a
}
