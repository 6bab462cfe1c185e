package cause

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Daemons up to commit 2439e28b send sentences without codes, and their logs and records hold such sentences. This is
// the only file that reads them. Its phrases are what those daemons wrote, so they do not follow the catalogue.

var releasedPhrases = []struct {
	phrase string
	kind   *Kind
}{
	{ReleasedFalseOff, FalseOff},
	{ReleasedFeatureStopped, FeatureStopped},
	{"another process of this machine uses the repository volume in this role", VolumeLocked},
	{"there is no preview", NoPreview},
	{"this is not a store, or its file system is not mounted", NoStore},
	{"is marked as damaged", ImageMarked},
	{"the image is encrypted", ImageEncrypted},
	{"only the program that wrote the image can restore it", ImageOpaque},
	{"it is not known who made the image", ImageUntrusted},
	{"the image is damaged", ImageCorrupt}, // after the refusals, which may quote it
	{"the join token is not known", TokenRefused},
	{"the join token was used", TokenRefused},
	{"the join token is for node", TokenRefused},
	{"the join token expired", TokenRefused},
	{"loaded without nowayout", WatchdogStoppable},
	{"measure it (timing.md)", WatchdogUntested},
	{"a software watchdog that", WatchdogInSoftware},
}

func releasedCode(sentence string) string {
	for _, r := range releasedPhrases {
		if strings.Contains(sentence, r.phrase) {
			return r.kind.Code
		}
	}
	return ""
}

// ForReleased returns an error's text for a reader that may know no codes. If the catalogue no longer has the phrase
// that such a reader looks for, the phrase is put first, where shortening does not remove it.
func ForReleased(err error) string {
	code, text := CodeOf(err), err.Error()
	for _, r := range releasedPhrases {
		if r.kind.Code == code && releasedCode(text) != code {
			return r.phrase + ": " + text
		}
	}
	return text
}

// SplitReleasedRisk separates the advice from the risk to the votes, which a released daemon sends as one text.
func SplitReleasedRisk(risk, command string) (what, advice string) {
	if k := strings.LastIndex(risk, ". "); k > 0 {
		return risk[:k], strings.TrimSuffix(risk[k+2:], ": "+command)
	}
	return risk, ""
}

// ReleasedMentions reports whether a released daemon's sentence has a name among its words.
func ReleasedMentions(sentence, name string) bool {
	words := strings.FieldsFunc(sentence, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_-.", r)
	})
	return slices.Contains(words, name) || slices.Contains(words, name+".")
}

// ReleasedObstacle returns what keeps a released daemon from taking a request for now, or "".
func ReleasedObstacle(message string) string {
	_, why, _ := strings.Cut(message, "nothing was done, because ")
	return why
}

// These words are part of a released format: released programs look for them, and most stand in a record or an
// interface that has no place for a code. Their writers take them from here. Never reword them.
const (
	ReleasedFalseOff       = "as off, but that node answers"
	ReleasedFeatureStopped = " feature has stopped on node "
	ReleasedFoundOff       = " was already off"
	ReleasedStoreStalls    = "the store of this server stalls"
	ReleasedStopFailed     = "its release failed: "
	ReleasedStartFailed    = "it could not be started on "
	ReleasedOperator       = "the operator "
	ReleasedAskedBy        = "asked by "
	ReleasedMethodRemoved  = "the method was removed"
	ReleasedContactRemoved = "the contact was removed"
)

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
