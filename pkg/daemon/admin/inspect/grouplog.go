package inspect

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

const rpcGroupLog = "group-log"

// With these limits the answer fits in a message between nodes.
const (
	groupLogFiles = 8
	groupLogLines = 40
	groupLogWidth = 1000
	groupLogTail  = 1 << 20 // bytes that are read from the end of a file
)

// GroupLog answers api.CallGroupLog.
func (ins *Inspection) GroupLog(ctx context.Context, _ api.Caller, q api.GroupLogQuery) (api.GroupLog, error) {
	if d := ins.View().Definition; d == nil || d.Group(q.Group) == nil || d.Node(q.Node) == nil {
		return api.GroupLog{}, api.Errorf(api.CodeNotFound, "there is no resource group %q, or no node %q", q.Group, q.Node)
	}
	ctx, cancel := context.WithTimeout(ctx, inspectLimit)
	defer cancel()
	answers, silent := member.AskAll[api.GroupLog](ctx, ins.Member, []string{q.Node}, rpcGroupLog, q.Group)
	if why, ok := silent[q.Node]; ok {
		return api.GroupLog{}, api.Errorf(api.CodeUnavailable, "%s", why)
	}
	return answers[q.Node], nil
}

func (ins *Inspection) groupLogHere(ctx context.Context, _, group string) (api.GroupLog, error) {
	private, _ := ins.privateLines(ctx) // an administrator needs the log most when something is broken
	out, dir, masks := api.GroupLog{Files: []api.LogEnd{}}, ins.host.Node.LogDir, redact.NewScrubber(slices.Concat(ins.host.secrets(ins), private))
	add := func(path string, wanted func(line string) bool) {
		lines := slices.DeleteFunc(lastLines(path, masks), func(l string) bool { return !wanted(l) })
		lines = lines[max(0, len(lines)-groupLogLines):]
		for i, l := range lines {
			lines[i] = phrase.ShortenMiddle(l, groupLogWidth)
		}
		if len(lines) > 0 && len(out.Files) < groupLogFiles {
			out.Files = append(out.Files, api.LogEnd{Path: path, Lines: lines})
		}
	}
	for _, path := range executor.OutputsOf(filepath.Join(dir, "output"), group) {
		add(path, func(string) bool { return true })
	}
	add(filepath.Join(dir, "log", "hacmp.out"), func(l string) bool {
		step, _, _ := strings.Cut(l, " # ")
		return strings.Contains(step, " EVENT ") && slices.Contains(strings.Fields(step), group)
	})
	return out, nil
}

// lastLines returns the whole lines at the end of a file. A secret in a line that was cut could not be recognised.
func lastLines(path string, masks *redact.Scrubber) []string {
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return nil
	}
	text, _ := io.ReadAll(io.NewSectionReader(f, max(0, size-groupLogTail), groupLogTail)) // a part is better than nothing
	lines := strings.FieldsFunc(string(masks.Clean(text)), func(r rune) bool { return r == '\n' || r == 0 })
	if size > groupLogTail && len(lines) > 0 {
		return lines[1:]
	}
	return lines
}
