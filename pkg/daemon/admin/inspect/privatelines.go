package inspect

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// A program may print a line of its settings. If not every user may read that file, the line is a secret in any form.

const privateLinesLimit = 3 * time.Second

// privateLines returns none on a node without a cluster, which has no inspection.
func (ins *Inspection) privateLines(ctx context.Context) ([]string, error) {
	if ins == nil || ins.needs.PrivateLines == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, privateLinesLimit)
	defer cancel()
	return ins.needs.PrivateLines(ctx)
}

// hideLines looks in JSON only for what must be part of a string there, so that it stays readable for programs.
func (b *bundle) hideLines(lines []string) {
	var quoted []string
	for _, line := range lines {
		if q, err := json.Marshal(line); err == nil && strings.ContainsFunc(line, unicode.IsLetter) {
			quoted = append(quoted, string(q[1:len(q)-1]))
		}
	}
	b.inLogs, b.inJSON = redact.NewScrubber(slices.Concat(lines, quoted)), redact.NewScrubber(quoted)
}

func (b *bundle) withoutPrivateLines(name string, text []byte) []byte {
	switch {
	case strings.HasPrefix(name, "logs/"):
		return []byte(b.inLogs.Known(string(text)))
	case strings.HasSuffix(name, ".json"):
		return []byte(b.inJSON.Known(string(text)))
	}
	return text
}
