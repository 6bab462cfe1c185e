package footprint

import (
	"bytes"
	"encoding/hex"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/fileattr"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

const maxShownText, maxShownTexts, maxNumbered = 256 << 10, 1 << 20, 20_000

// texts reads files for an administrator who is to compare them. A file that is missing is empty. The output ends up on
// screens and in tickets, so a file that not every user may read gives only digests, and passwords in any other are masked.
func (l *Look) texts(q drift.ToRead) map[string]drift.Text {
	out, left := map[string]drift.Text{}, int64(maxShownTexts)
	for _, path := range q.Paths {
		if !filepath.IsAbs(path) {
			continue
		}
		switch e, form := l.at(path), l.describe(path, drift.Config).Form; {
		case form == formMissing:
			out[path] = drift.Text{Public: true}
		case form != formText && form != formEmpty:
			out[path] = drift.Text{Withheld: "it is " + string(form)}
		case e.size > min(maxShownText, left):
			out[path] = drift.Text{Withheld: "it is too large"}
		default:
			out[path] = l.shownText(e, q.Private)
			left -= int64(len(out[path].Content) + 2*len(out[path].Lines))
		}
	}
	return out
}

func (l *Look) shownText(e *entry, evenPrivate bool) drift.Text {
	text, public, err := l.textAndWhetherPublic(e)
	if err != nil {
		return drift.Text{Withheld: err.Error()}
	}
	t := drift.Text{Public: public, Private: !public, Unnumbered: bytes.Count(text, []byte("\n")) > maxNumbered}
	if public || evenPrivate {
		t.Content = redact.MaskConfiguration(string(text))
	} else {
		t.Withheld = "not every user may read it"
	}
	if !t.Unnumbered {
		for line := range bytes.Lines(text) {
			digest, _ := hex.DecodeString(l.digest(line))
			t.Lines = append(t.Lines, digest[:drift.LineDigest]...)
		}
	}
	return t
}

// textAndWhetherPublic takes the rights from the very file that it reads. In doubt, a file is not public.
func (l *Look) textAndWhetherPublic(e *entry) (text []byte, public bool, err error) {
	f, err := l.open(e)
	if err != nil {
		return nil, false, err
	}
	defer f.Close()
	if text, err = io.ReadAll(io.LimitReader(f, maxText)); err != nil {
		return nil, false, err
	}
	public = allMay(f, fileattr.MayRead)
	for dir := e.real; public && dir != "/"; {
		dir = filepath.Dir(dir)
		d, err := safepath.Open(l.m.Root+dir, os.O_RDONLY)
		if public = err == nil && allMay(d, fileattr.MayEnter); err == nil {
			_ = d.Close()
		}
	}
	return text, public, nil
}

func allMay(f *os.File, rights uint32) bool {
	a, err := fileattr.Read(f)
	return err == nil && a.AllMay(rights)
}

func (l *Look) open(e *entry) (*os.File, error) {
	if !e.is(unix.S_IFREG) {
		return nil, os.ErrInvalid
	}
	return safepath.Open(l.m.Root+e.real, os.O_RDONLY)
}

// text reads a regular file.
func (l *Look) text(e *entry) ([]byte, error) {
	f, err := l.open(e)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, maxText))
}
