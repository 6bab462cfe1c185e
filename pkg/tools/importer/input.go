package importer

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// MaxInput is the size of the largest file that is read.
const MaxInput = 16 << 20

// An Input is a source file as UTF-8 text with Unix line ends and no byte order mark.
type Input struct {
	Name string // the path, or Stdin
	Text []byte
}

// Stdin is the name of an input that came from standard input.
const Stdin = "standard input"

// Read reads a file, or stdin if path is "-".
func Read(path string, stdin io.Reader) (Input, error) {
	name, from := Stdin, stdin
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return Input{}, cannotRead(path, err)
		}
		defer f.Close()
		if info, err := f.Stat(); err == nil && info.Size() > MaxInput {
			return Input{}, tooLarge(path)
		}
		name, from = path, f
	}
	data, err := io.ReadAll(io.LimitReader(from, MaxInput+1))
	if err != nil {
		return Input{}, cannotRead(name, err)
	}
	return Decode(name, data)
}

func cannotRead(name string, err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		err = e.Err
	}
	return fmt.Errorf("cannot read %s: %w", name, err)
}

func tooLarge(name string) error {
	return fmt.Errorf("%s is larger than %d MiB, which is the limit for an import", name, MaxInput>>20)
}

// packers are the beginnings of compressed files, with the commands that unpack them.
var packers = []struct{ magic, command string }{
	{"\x1f\x8b", "zcat"}, {"BZh", "bzcat"}, {"\xfd7zXZ", "xzcat"}, {"\x28\xb5\x2f\xfd", "zstdcat"},
}

// Decode makes an Input of a file's bytes, which may be UTF-8, Latin-1, or UTF-16 with a byte order mark, with any kind of line end.
func Decode(name string, data []byte) (Input, error) {
	if len(data) > MaxInput {
		return Input{}, tooLarge(name)
	}
	for _, p := range packers {
		if bytes.HasPrefix(data, []byte(p.magic)) {
			return Input{}, fmt.Errorf("%s is compressed; unpack it first, with %s", name, p.command)
		}
	}
	text, err := toUTF8(data)
	if err != nil || bytes.IndexByte(text, 0) >= 0 {
		return Input{}, fmt.Errorf("%s is not a text file", name)
	}
	if bytes.IndexByte(text, '\r') >= 0 {
		text = bytes.ReplaceAll(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
	}
	return Input{Name: name, Text: text}, nil
}

// toUTF8 follows a byte order mark. Without one, a text that is not valid UTF-8 is Latin-1.
func toUTF8(data []byte) ([]byte, error) {
	unmarked := encoding.Nop
	if !utf8.Valid(data) {
		unmarked = charmap.ISO8859_1
	}
	text, _, err := transform.Bytes(unicode.BOMOverride(unmarked.NewDecoder()), data)
	return text, err
}
