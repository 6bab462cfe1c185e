package nim

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// A command is an emulated NIM command.
type command struct {
	play   func(c *call) int
	flags  string // in getopt syntax
	master bool   // only a master has it
	client bool   // only a client has it
	writes bool   // it changes something, so its calls are recorded
	from   string // the source of its behaviour
}

// Sources of the behaviour, besides the individual pages.
const (
	ibmOperations = "IBM's pages on NIM operations, AIX 7.2 and 7.3"
	powercampus   = "powercampus.de/en/documentation/working-with-aix/network-installation-manager, terminals of 7.3"
	kristijan     = "public notes of an administrator (AIX mksysb creation date; PowerHA and NIM mksysb), terminals of 7.2"
)

var commands map[string]command

func init() {
	commands = map[string]command{
		"nim": {play: nim, flags: "o:t:a:F", master: true, writes: true, from: ibmOperations + "; " + powercampus +
			"; its exit status is the number of the message (IBM's NIM guide, error messages)"},
		"lsnim":      {play: lsnim, flags: "lc:t:q:", master: true, from: "IBM's page on lsnim; " + powercampus},
		"nimclient":  {play: nimclient, flags: "l:o:a:", client: true, from: "IBM's page on nimclient; " + kristijan},
		"lssrc":      {play: lssrc, flags: "s:t:", from: "IBM's pages on lssrc and on SRC commands for TCP/IP"},
		"oslevel":    {play: oslevel, flags: "s", from: "IBM's page on oslevel"},
		"host":       {play: host, from: "IBM's page on host, with its examples"},
		"showmount":  {play: showmount, flags: "e", from: "IBM's page on showmount"},
		"df":         {play: df, flags: "Pk", from: "POSIX, and IBM's page on df"},
		"mount":      {play: mount, flags: "o:", writes: true, from: "IBM's page on mount; 1831-011 is from " + kristijan},
		"umount":     {play: umount, writes: true, from: "IBM's page on umount"},
		"loopmount":  {play: loopmount, flags: "i:o:m:", writes: true, from: "IBM's page on loopmount, and public notes that mount an installation image"},
		"loopumount": {play: umount, flags: "i:m:", writes: true, from: "IBM's page on loopumount"},
		"installp": {play: installp, flags: "Ld:agXY",
			from: "IBM's page on installp: -L lists what is on the media, with colons"},

		"lspv":    {play: lspv, flags: "u", from: "terminals on blog.gregorymussich.com and theunixguide.blogspot.com"},
		"lsvg":    {play: lsvg, flags: "Ll", from: "test data of IBM/ansible-power-aix"},
		"getconf": {play: getconf, from: "IBM's page on getconf"},
		"emgr":    {play: emgr, flags: "l", from: "terminals on powercampus.de; the answer without fixes is unsourced"},
		"lppchk":  {play: lppchk, flags: "v", from: "unsourced: silent, with status 0, if all is well"},

		"alt_disk_copy": {play: altDiskCopy, flags: "Bne:d:", writes: true, from: "IBM's page on alt_disk_copy"},
		"alt_rootvg_op": {play: altRootvgOp, flags: "X", writes: true, from: "IBM's page on alt_rootvg_op"},
		"install_all_updates": {play: installAllUpdates, flags: "pYd:", writes: true,
			from: "IBM's page on install_all_updates; terminals on powercampus.de (automatic ifix removal)"},

		"lslpp":    {play: lslpp, flags: "Lqc", from: "the colon form that Puppet's provider reads"},
		"ifconfig": {play: ifconfig, from: "test data of Chef's ohai"},
		"startsrc": {play: startsrc, flags: "s:t:", writes: true, from: "IBM's pages on startsrc and tftpd"},
		"nimconfig": {play: nimconfig, flags: "a:", master: true, writes: true,
			from: "SMIT's help for NIM; command lines in xCAT's manual and in public notes of administrators"},
	}
}

// Sources returns the source of each command's behaviour.
func Sources() map[string]string {
	out := map[string]string{}
	for name, c := range commands {
		out[name] = c.from
	}
	return out
}

// A call is one invocation of a command.
type call struct {
	*State
	name     string
	f        map[byte][]string
	rest     []string
	out, err io.Writer
}

func (c *call) flag(letter byte) string {
	if v := c.f[letter]; len(v) > 0 {
		return v[len(v)-1]
	}
	return ""
}

func (c *call) say(format string, args ...any) { fmt.Fprintf(c.out, format+"\n", args...) }

func (c *call) fail(status int, format string, args ...any) int {
	fmt.Fprintf(c.err, format+"\n", args...)
	return status
}

// options parses the options as getopt does.
func (c *call) options(known string, args []string) bool {
	c.f = map[byte][]string{}
	for c.rest = args; len(c.rest) > 0 && len(c.rest[0]) > 1 && c.rest[0][0] == '-'; {
		word := c.rest[0][1:]
		c.rest = c.rest[1:]
		for i := range len(word) {
			at := strings.IndexByte(known, word[i])
			if at < 0 || word[i] == ':' {
				c.fail(0, "%s: illegal option -- %c", c.name, word[i])
				return false
			}
			if at+1 == len(known) || known[at+1] != ':' {
				c.f[word[i]] = append(c.f[word[i]], "yes")
				continue
			}
			v := word[i+1:]
			if v == "" {
				if len(c.rest) == 0 {
					c.fail(0, "%s: option requires an argument -- %c", c.name, word[i])
					return false
				}
				v, c.rest = c.rest[0], c.rest[1:]
			}
			c.f[word[i]] = append(c.f[word[i]], v)
			break
		}
	}
	return true
}

// Main runs the command under whose name the program was invoked, and returns its exit status.
func Main(argv []string) int {
	var out, errs bytes.Buffer
	status, hang := 126, false
	err := Change(filepath.Dir(argv[0]), func(s *State) { status, hang = s.play(filepath.Base(argv[0]), argv[1:], &out, &errs) })
	if err != nil {
		fmt.Fprintln(os.Stderr, "nimemu:", err)
		return 126
	}
	if hang {
		time.Sleep(time.Hour) // without cgo, Go treats an empty select as a deadlock and exits
	}
	_, _ = os.Stdout.Write(out.Bytes())
	_, _ = os.Stderr.Write(errs.Bytes())
	return status
}

func (s *State) play(name string, args []string, out, errs io.Writer) (status int, hang bool) {
	what := commands[name]
	c := &call{State: s, name: name, out: out, err: errs}
	if what.writes {
		s.Calls = append(s.Calls, strings.Join(append([]string{name}, args...), " "))
	}
	if !c.options(what.flags, args) {
		return 1, false
	}
	if f := s.strike(name, args); f != nil {
		return c.suffer(f, what)
	}
	return what.play(c), false
}

// strike finds the first matching fault, and counts it.
func (s *State) strike(name string, args []string) *Fault {
	for i, f := range s.Faults {
		if f.Command != name || !strings.Contains(strings.Join(args, " "), f.Arg) {
			continue
		}
		if f.Times > 0 {
			if f.Times--; f.Times == 0 {
				s.Faults = slices.Delete(s.Faults, i, i+1)
			}
		}
		return f
	}
	return nil
}

// suffer plays a fault:
//
//	fail  nothing is done, and the text and status are given
//	late  all is done, and the command fails all the same
//	half  an object is there afterwards that cannot be used, and the command fails
//	lie   nothing is done, the text is printed, and the status is 0
//	hang  the command does not end
func (c *call) suffer(f *Fault, what command) (status int, hang bool) {
	switch f.Mode {
	case "hang":
		return 0, true
	case "late", "half":
		what.play(c)
		if o := c.Object(c.target()); o != nil && f.Mode == "half" {
			o.Set("Rstate", "unavailable for use")
		}
	case "lie":
		return c.fail(0, "%s", f.Text), false
	case "fail":
	default:
		return c.fail(126, "nimemu: there is no fault %q", f.Mode), false
	}
	return c.fail(max(f.Exit, 1), "%s", f.Text), false
}

func (c *call) target() string {
	if len(c.rest) == 0 {
		return ""
	}
	return c.rest[0]
}
