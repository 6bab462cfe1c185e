package problem

import (
	"regexp"
	"strings"
)

// These words are part of a released format: released programs look for them, and most stand in a record or an
// interface that has no place for a code. Their writers take them from here. Never reword them.
const (
	ReleasedFalseOff       = "as off, but that node answers"
	ReleasedFoundOff       = " was already off"
	ReleasedStoreStalls    = "the store of this server stalls"
	ReleasedStopFailed     = "its release failed: "
	ReleasedStartFailed    = "it could not be started on "
	ReleasedOperator       = "the operator "
	ReleasedAskedBy        = "asked by "
	ReleasedMethodRemoved  = "the method was removed"
	ReleasedContactRemoved = "the contact was removed"
)

// IsFalseOff reports whether a stored check of a fence device says that it called a running node off.
func IsFalseOff(sentence string) bool { return strings.Contains(sentence, ReleasedFalseOff) }

// IsFoundOff reports whether a fencer's proof says that the node was off before.
func IsFoundOff(proof string) bool { return strings.HasSuffix(proof, ReleasedFoundOff) }

// IsRecipientRemoved reports whether a stored notification was dropped because nobody was left to get it.
func IsRecipientRemoved(detail string) bool {
	return detail == ReleasedMethodRemoved || detail == ReleasedContactRemoved
}

// IsRequest reports whether a reason in the log only says that an operator asked for the step.
func IsRequest(reason string) bool {
	return strings.HasPrefix(reason, ReleasedOperator) || strings.HasPrefix(reason, ReleasedAskedBy)
}

// CutStopFailure returns a reason in the log without the words that announce a failed release.
func CutStopFailure(reason string) (why string, found bool) {
	return strings.CutPrefix(reason, ReleasedStopFailed)
}

// FailedStarts returns the nodes and their failures from the log's reason for giving a group up, or "".
func FailedStarts(reason string) string {
	_, nodes, _ := strings.Cut(reason, ": "+ReleasedStartFailed)
	return nodes
}

// ServicesStop begins the log's reason for releasing the groups of a node whose services stop.
func ServicesStop(node string) string { return "cluster services of " + node + " are being stopped" }

// IsServicesStop reports whether a reason in the log begins with ServicesStop.
func IsServicesStop(reason, node string) bool { return strings.HasPrefix(reason, ServicesStop(node)) }

// The state words its events itself, and daemons of all releases must come to the same state. So those sentences stay,
// and are reworded where people read them.
var plainWords = []struct {
	inner *regexp.Regexp
	plain string
}{
	{regexp.MustCompile(`\bincarnation \d+ of node `), "node "},
	{regexp.MustCompile(`has booted: incarnation \d+`), "has booted"},
	{regexp.MustCompile(`\bproof (fenced|time|disks|boot|operator|clean-stop|never-armed): `), ""},
	{regexp.MustCompile(`: proof (fenced|time|disks|boot|operator|clean-stop|never-armed)\b`), ""},
	{regexp.MustCompile(`is armed: class independent, mode a,`), "is armed:"},
	{regexp.MustCompile(`\bincarnation\b`), "boot"},
}

// Plain returns a sentence of the state without its inner words.
func Plain(sentence string) string {
	for _, w := range plainWords {
		sentence = w.inner.ReplaceAllString(sentence, w.plain)
	}
	return sentence
}
