package systemd

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

const (
	// errorPriority is "err" of syslog(3). Lower numbers are graver.
	errorPriority = 3
	// The first errors name the cause. What a program prints has no priority of its own, and a wrapper may add lines to it.
	errorsShown, lastShown = 2, 4

	journalSays = "; its journal says: "
)

// journalCause returns the journal's reason for a failed start, as the end of a sentence, or "" if there is none.
// systemctl itself only reports that the job has failed.
func (x *Units) journalCause(ctx context.Context, r executor.Resource, name string, since time.Time) string {
	o := x.o.Runner.Run(context.WithoutCancel(ctx), executor.Command{Scope: executor.ScopeOf(r), Op: "journal",
		Path: filepath.Join(filepath.Dir(x.o.Systemctl), "journalctl"), Timeout: time.Second, Trusted: true, Unrecorded: true,
		OutputLimit: 256 << 10,
		Args: []string{"--no-pager", "--quiet", "--output=json", "--output-fields=MESSAGE,PRIORITY,_PID", "--lines=50", "--unit=" + name,
			fmt.Sprintf("--since=@%d.%06d", since.Unix(), since.Nanosecond()/1000)}})
	if o.Err != nil {
		return ""
	}
	cause, found := strings.CutPrefix(causeIn(o.Output), journalSays)
	return phrase.If(found, journalSays+strconv.Quote(x.o.Runner.Censored(cause, true)))
}

func isLog(path string) bool { return strings.HasPrefix(path, "/var/log/") }

// logHint says where else the reason for a failed start may be, as the end of a sentence, or returns "". It names the
// logs that a start has written here, or else the directories that the unit has for them.
func (x *Units) logHint(u unit) string {
	start, _, _ := x.starts.Load(u.name) // without a record, the directories are named
	logs := slices.DeleteFunc(slices.Clone(start.Written), func(path string) bool { return !isLog(path) })
	if len(logs) == 0 {
		logs = u.logs
	}
	if len(logs) == 0 || u.otherRoot {
		return ""
	}
	return "; its journal gives no reason, so look in " + strings.Join(logs[:min(len(logs), 2)], " and ")
}

// An entry is a line of journalctl's JSON. A message that is not text fails to decode, and is left out.
type entry struct {
	Message  string `json:"MESSAGE"`
	Priority int    `json:"PRIORITY,string"`
	PID      int    `json:"_PID,string"`
}

// causeIn quotes the service's first errors, or else its last lines. systemd's own lines count only if there are no others,
// because it has the same ones for every failed start.
func causeIn(journal string) string {
	var grave, own, ofSystemd []string
	for line := range strings.Lines(journal) {
		e := entry{Priority: errorPriority + 1}
		if json.Unmarshal([]byte(line), &e) != nil {
			continue
		}
		switch text := (executor.Outcome{Output: e.Message}).LastLine(); { // LastLine masks secrets
		case text == "":
		case e.PID == 1 && e.Priority <= errorPriority+1:
			ofSystemd = append(ofSystemd, text)
		case e.PID == 1:
		case e.Priority <= errorPriority:
			grave = append(grave, text)
		default:
			own = append(own, text)
		}
	}
	shown := grave[:min(len(grave), errorsShown)]
	if len(shown) == 0 {
		shown = own[max(0, len(own)-lastShown):]
	}
	if len(shown) == 0 && len(ofSystemd) > ofEveryFailure {
		shown = ofSystemd[:1]
	}
	return phrase.If(len(shown) > 0, journalSays+strings.Join(shown, "; "))
}

// ofEveryFailure is how many warnings systemd writes for any failed start: its result, and that it has failed.
const ofEveryFailure = 2
