package footprint

import (
	"io"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/internal/safepath"
	"github.com/holdfast-ha/holdfast/pkg/look"
	"github.com/holdfast-ha/holdfast/pkg/secret"
)

const maxShownText, maxShownTexts = 256 << 10, 1 << 20

// texts reads files for an administrator who is to compare them. A file that is missing is empty. What looks like a password is masked,
// because the output ends up on screens and in tickets.
func (l *Look) texts(paths []string) map[string]look.Text {
	out, left := map[string]look.Text{}, int64(maxShownTexts)
	for _, path := range paths {
		if !filepath.IsAbs(path) {
			continue
		}
		switch e, form := l.at(path), l.describe(path, Config).Form; {
		case form == formMissing, form == formEmpty:
			out[path] = look.Text{}
		case form != formText:
			out[path] = look.Text{Withheld: "it is " + string(form)}
		case e.size > min(maxShownText, left):
			out[path] = look.Text{Withheld: "it is too large"}
		default:
			text, err := l.text(e)
			if out[path], left = (look.Text{Content: secret.MaskConfiguration(string(text))}), left-e.size; err != nil {
				out[path] = look.Text{Withheld: err.Error()}
			}
		}
	}
	return out
}

// text reads a regular file.
func (l *Look) text(e *entry) ([]byte, error) {
	if !e.is(unix.S_IFREG) {
		return nil, os.ErrInvalid
	}
	f, err := safepath.Open(l.m.Root+e.real, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxText))
}
