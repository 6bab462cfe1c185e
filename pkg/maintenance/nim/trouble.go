package nim

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A Trouble is a one-sentence summary of why a command refused or failed.
type Trouble struct {
	Command string // as a user would type it
	ID      string // of the message that names the cause; empty if it has none
	Text    string // that message
	Advice  string // what to do
	err     error  // why the command did not exit normally, if it did not
}

func (t *Trouble) Unwrap() error { return t.err }

func (t *Trouble) Error() string {
	s := t.Text
	if t.ID != "" {
		s += " (" + t.ID + ")"
	}
	return strings.TrimSuffix(s, ".") + ". " + t.Advice + ". The command was: " + t.Command
}

// message matches a line that starts with an id, possibly after a warning label or a command's name: "0042-001 nim:
// ...", "mount: 1831-011 access denied ..." (kristijan's public notes on PowerHA and NIM).
var message = regexp.MustCompile(`^\s*((?:warning:\s+)*)(?:[\w./-]+:\s+)?(\d{4}-\d{3})\s+(.*)$`)

// program matches the prefix of many messages: the name of the NIM component that printed it.
var program = regexp.MustCompile(`^[a-z_]+:\s+`)

// wrappers are the messages that only report that something further down has failed. IBM's NIM guide (error messages)
// calls 0042-175 an unexpected result of a command.
var wrappers = map[string]bool{"0042-001": true, "0042-175": true}

// advices maps message ids to advice. The texts of 0042-032, -053 and -081 come from IBM's ansible-power-aix, -052 and
// -061 from powercampus, and -207 from ansible-power-aix, which retries on it.
var advices = map[string]string{
	"0042-032": "Choose another name, or delete the object that has it",
	"0042-052": "End what runs on the client with clmgr clear nim_client, then try again",
	"0042-053": "clmgr query nim_resource and clmgr query nim_client show what there is",
	"0042-061": "A client uses the resource. Wait until its operation has ended, or end it with clmgr clear nim_client",
	"0042-081": "Choose another name or place, or delete the object that has it",
	"0042-207": "Another operation uses the object. Wait until it has ended, then try again",
	"1831-011": "The NFS server does not allow the mount. Check that the client's name resolves to the address from which it comes: clmgr verify nim",
}

const (
	tryAgain      = "Correct the cause, then try again"
	defaultAdvice = tryAgain + ". The master's log is /var/adm/ras/nim.log"
)

// advised replaces the default advice in a command's error, which is to read the master's log.
func advised(err error, advice string) error {
	if t, ok := errors.AsType[*Trouble](err); ok && t.Advice == defaultAdvice {
		t.Advice = advice
	}
	return err
}

// troubleOf returns what went wrong, or nil on success. The exit status is not enough: a NIM message that is not a
// warning is an error even with status 0 (IBM's NIM guide: warnings are labelled as such). The first message determines
// the severity of those below it (powercampus: fix_query).
func troubleOf(command string, o executor.Outcome) *Trouble {
	type said struct {
		warning  bool
		id, text string
	}
	var all []said
	for line := range strings.Lines(o.Output) {
		line = strings.TrimRight(line, " \t\r\n")
		if m := message.FindStringSubmatch(line); m != nil {
			all = append(all, said{m[1] != "", m[2], m[3]})
		} else if n := len(all); n > 0 && strings.TrimSpace(line) != "" && len(all[n-1].text) < 300 {
			all[n-1].text += " " + strings.TrimSpace(line)
		}
	}
	if o.Err == nil && (len(all) == 0 || all[0].warning || !strings.HasPrefix(all[0].id, "0042-")) {
		return nil
	}
	if locked, ok := lockedByFixes(o.Output); ok {
		return &Trouble{Command: command, Text: "interim fixes lock filesets: " + locked, Advice: "Remove them on that machine with emgr -r -L LABEL (emgr -l shows them), then try again"}
	}
	t := &Trouble{Command: command, Text: strings.TrimSpace(o.LastLine()), Advice: defaultAdvice}
	if t.Text == "" && o.Err != nil {
		t.Text = o.Err.Error()
	}
	if o.Exit < 0 && o.Err != nil { // it was killed, or did not start
		t.Text, t.Advice, t.err = o.Err.Error(), "It was ended before it was done", o.Err
		return t
	}
	// The outermost message comes first and is the least specific. The first one that is not a wrapper names the cause.
	for _, s := range all {
		if t.ID == "" || wrappers[t.ID] {
			t.ID, t.Text = s.id, program.ReplaceAllString(s.text, "")
		}
	}
	if t.ID == "" && o.Exit > 0 && o.Exit < 256 { // in the C locale messages may have no ids. NIM's exit status is the number of its message (IBM's NIM guide)
		if id := fmt.Sprintf("0042-%03d", o.Exit); advices[id] != "" {
			t.ID = id
		}
	}
	switch {
	case advices[t.ID] != "":
		t.Advice = advices[t.ID]
	case strings.Contains(o.Output, "No space left on device"):
		t.Advice = "A file system is full. Make it larger (chfs -a size=+10G), then try again"
	case strings.Contains(o.Output, "File too large"):
		t.Advice = "Set fsize = -1 for root in /etc/security/limits, log in or restart the subsystem, then try again"
	}
	return t
}

// lockedByFixes finds the filesets that installp skips because of interim fixes (powercampus: terminal output from
// 7.2).
func lockedByFixes(text string) (filesets string, ok bool) {
	_, below, ok := strings.Cut(text, "filesets are locked by EFIX manager:")
	if !ok {
		return "", false
	}
	var list []string
	for line := range strings.Lines(strings.TrimLeft(below, "\r\n")) {
		if line = strings.TrimSpace(line); line == "" || strings.Contains(line, " ") || len(list) == 20 {
			break
		}
		list = append(list, line)
	}
	return strings.Join(list, ", "), true
}

// busy reports whether a retry may succeed because another operation is using the object. For a lock we know only the
// attribute "locked", not the message.
func (t *Trouble) busy() bool {
	return t.ID == "0042-207" || strings.Contains(t.Text, " is locked")
}
