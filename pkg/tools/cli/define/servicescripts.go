package define

import (
	"io"
	"os"
	"regexp"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// lookForScripts warns about a script that is not on this node. That is not an error, because it may be on one of the
// group's file systems.
func (v *service) lookForScripts(s *session.Session) {
	if s.Client.OverNetwork() {
		return
	}
	for _, x := range [][2]string{{"START", v.words["START"]}, {"STOP", v.words["STOP"]}} {
		words, err := cluster.SplitCommand(x[1])
		if err != nil || len(words) == 0 {
			continue
		}
		if _, err := os.Stat(words[0]); os.IsNotExist(err) {
			s.Warn("%s: %s does not exist on this node. It must be on each node that runs the group", x[0], words[0])
		}
		if manager := HandsOver(words); x[0] == "START" && v.words["MONITOR"] == "" && manager != "" {
			s.Warn("START: %s starts the application through %s, so the monitor will not find its processes. Set MONITOR= to the names of the "+
				"processes, or to a script that checks the application. For a unit of systemd, use AGENT=systemd:UNIT instead of scripts",
				words[0], manager)
		}
	}
}

// managers matches service managers, which run things outside the calling script's own processes.
var managers = regexp.MustCompile(`(?m)^[^#\n]*\b(systemctl|docker|podman|startsrc)\s+(?:-\S+\s+)*(?:start|restart|run|-s)\b`)

// HandsOver returns the service manager that a start command calls, or "" if its text names none.
func HandsOver(words []string) string {
	text := strings.Join(words, " ")
	if f, err := os.Open(words[0]); err == nil {
		b, _ := io.ReadAll(io.LimitReader(f, 64<<10)) // an unreadable script gives no warning
		_ = f.Close()
		if strings.HasPrefix(string(b), "#!") {
			text += "\n" + string(b)
		}
	}
	if m := managers.FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return ""
}
