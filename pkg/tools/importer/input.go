package importer

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"unicode/utf16"
	"unicode/utf8"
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

// Decode makes an Input of a file's bytes, which may be UTF-8, UTF-16 or Latin-1 with any kind of line end.
func Decode(name string, data []byte) (Input, error) {
	if len(data) > MaxInput {
		return Input{}, tooLarge(name)
	}
	for _, p := range packers {
		if bytes.HasPrefix(data, []byte(p.magic)) {
			return Input{}, fmt.Errorf("%s is compressed; unpack it first, with %s", name, p.command)
		}
	}
	text := bytes.TrimPrefix(toUTF8(data), []byte("\ufeff"))
	if bytes.IndexByte(text, 0) >= 0 {
		return Input{}, fmt.Errorf("%s is not a text file", name)
	}
	if bytes.IndexByte(text, '\r') >= 0 {
		text = bytes.ReplaceAll(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
	}
	return Input{Name: name, Text: text}, nil
}

func toUTF8(data []byte) []byte {
	if order := utf16Order(data); order != nil {
		units := make([]uint16, len(data)/2)
		for i := range units {
			units[i] = order.Uint16(data[2*i:])
		}
		return []byte(string(utf16.Decode(units)))
	}
	if utf8.Valid(data) {
		return data
	}
	text := make([]byte, 0, len(data))
	for len(data) > 0 {
		r, size := utf8.DecodeRune(data)
		if r == utf8.RuneError && size == 1 {
			r = rune(data[0]) // Latin-1
		}
		text, data = utf8.AppendRune(text, r), data[size:]
	}
	return text
}

// utf16Order recognises UTF-16 by its byte order mark, or by a first character in ASCII.
func utf16Order(data []byte) binary.ByteOrder {
	switch {
	case len(data) < 2:
		return nil
	case data[0] == 0xff && data[1] == 0xfe, data[0] != 0 && data[1] == 0:
		return binary.LittleEndian
	case data[0] == 0xfe && data[1] == 0xff, data[0] == 0 && data[1] != 0:
		return binary.BigEndian
	}
	return nil
}
