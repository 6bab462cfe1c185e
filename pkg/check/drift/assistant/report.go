package assistant

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// The words with which a line may begin, beside the code of a problem.
const (
	UsesWord    = "uses"          // uses: PATH
	ConfigWord  = "config"        // config: PATH
	ChoiceWord  = "data"          // data: NAME: FILE: VALUE
	OptionWord  = "server_option" // server_option: WORD
	UnknownWord = "unknown"       // unknown: TEXT
	// SkippedWord is for what could not be reached. Unlike after UnknownWord, the daemon does not rest before it asks again.
	SkippedWord = "skipped" // skipped: WHAT
)

const maxAdvice, maxUses, maxText = 20, 1000, 300

// Report reads an answer. digest hides a value, because a report travels to other nodes.
func (a Answer) Report(digest func(value string) string) (r drift.Report) {
	var first string
	r.Exposed = shown(a.Exposed)
	for line := range strings.Lines(a.Output) {
		word, rest, _ := strings.Cut(strings.TrimSpace(line), ": ")
		code, topic, _ := strings.Cut(word, "/")
		switch f := strings.SplitN(rest, ": ", 3); {
		case word == UsesWord && filepath.IsAbs(rest):
			r.Uses = append(r.Uses[:min(len(r.Uses), maxUses-1)], filepath.Clean(rest))
		case word == ConfigWord && filepath.IsAbs(rest):
			r.Config = rest
		case word == ChoiceWord && len(f) == 3 && len(r.Choices) < maxAdvice:
			r.Choices = append(r.Choices, drift.Choice{Name: f[0], File: f[1], Digest: digest(f[2])})
		case word == OptionWord && len(r.Options) < maxAdvice:
			r.Options = append(r.Options, rest)
		case word == UnknownWord:
			r.Unknown = shown(rest)
		case word == SkippedWord:
			r.Exposed = shown(strings.TrimSuffix(rest+"; "+a.Exposed, "; "))
		case problem.OfAssistant(code, topic) != nil && rest != "":
			subject, text, both := strings.Cut(rest, ": ")
			if !both {
				subject, text = "", rest
			}
			r.Advice = append(r.Advice[:min(len(r.Advice), maxAdvice-1)], drift.Advice{Code: code, Topic: shown(topic), Subject: shown(subject), Text: shown(text)})
		case first == "":
			text, _, _ := strings.Cut(line, "|") // figures follow
			first = shown(text)
		}
	}
	switch first = cmp.Or(first, fmt.Sprintf("it has ended with status %d, and said nothing", a.Status)); {
	case a.Status == OK:
		r.Advice = nil
	case a.Hindered:
		r.Advice, r.Unknown = nil, "it has to write a file, which its private view cannot take"
	case a.Status != Warning && a.Status != Critical:
		r.Advice, r.Unknown = nil, cmp.Or(r.Unknown, first)
	case len(r.Advice) == 0:
		r.Advice = []drift.Advice{{Text: first}}
	}
	return r
}

// shown makes a text fit for a message that notifications send out.
func shown(text string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, phrase.ShortenMiddle(redact.Line(strings.TrimSpace(text)), maxText))
}
