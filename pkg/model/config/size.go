package config

import (
	"bytes"
	"errors"
	"strings"

	"github.com/goccy/go-yaml/lexer"
)

// Holdfast may need more room for a definition than the file that it came from, and a snapshot adds a header. So a text
// that Holdfast wrote begins with a mark if it needs one, and may be larger than other files.

// MaxWritten is the size of the largest snapshot or export, in bytes.
const MaxWritten = 2 * MaxFile

const largeMark = "# Holdfast export: keep this line, because the file is larger than others may be"

// sizeLimit returns how many bytes a text may have.
func sizeLimit(data []byte) int {
	if bytes.HasPrefix(data, []byte(snapshotMark)) || bytes.HasPrefix(data, []byte(largeMark)) {
		return MaxWritten
	}
	return MaxFile
}

// marked returns an encoded definition with the mark that its size calls for.
func marked(text string) []byte {
	if len(text) > MaxFile {
		return []byte(largeMark + "\n" + text)
	}
	return []byte(text)
}

// WithinLimits says why a snapshot or an export is too large to be read again, or returns nil.
func WithinLimits(written []byte) error {
	r := newReport("as the cluster writes it")
	text, ok := screen(r, written)
	if !ok {
		return r.err()
	}
	if mostTokens(text) < maxTokens {
		return nil
	}
	if bad := limits(lexer.Tokenize(text)); bad != nil {
		return errors.New(bad.text)
	}
	return nil
}

// mostTokens bounds the tokens of a text that Holdfast wrote. Each of its words begins a line, or follows a mark.
func mostTokens(written string) int {
	most := strings.Count(written, "\n")
	for _, mark := range ",:[]{}-#" {
		most += 2 * strings.Count(written, string(mark))
	}
	return most
}
