package redact

import (
	"regexp"
	"strings"
)

// unquoted matches the words after which daemons of formats up to 13 put a program's output without quotes. Their
// messages stay in the history, and those daemons send more during an upgrade. A new message needs no entry here.
var unquoted = regexp.MustCompile(`(?:` + strings.Join([]string{
	`exit status \d+\)?(?:, but reports success|, and does not report success)?(?:: \x00)?`,
	`(?:the agent \S+ objects|its journal says|monitor_sql|has the warning|by the assistant \S+|is refused by [\w -]+)`,
	`(?:over SSH|a program that the backup needs|has failed: signal: [a-z ]+|the installation failed on node \S+)`,
	`\b(?:FATAL|PANIC|psql|pg_[a-z]+)`,
}, "|") + `): +|\bERROR:  +|the kernel refuses the option `)

// withoutUnquoted ends a message, whose quotes are already hidden, where unquoted output begins.
func withoutUnquoted(text string) string {
	if !strings.Contains(text, ": ") && !strings.Contains(text, " option ") {
		return text
	}
	for _, at := range unquoted.FindAllStringIndex(text, -1) {
		if rest := text[at[1]:]; !strings.HasPrefix(rest, mark) && !strings.HasPrefix(rest, Masked) {
			return text[:at[1]] + mark
		}
	}
	return text
}
