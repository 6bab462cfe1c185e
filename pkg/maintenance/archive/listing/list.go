// Package listing writes and reads the list of an image: a line for each file, with its owner, mode, attributes and
// digest.
package listing

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"fmt"
	"hash/fnv"
	"io"
	"iter"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// A Kind is the type of a list entry.
type Kind string

// The kinds of entries.
const (
	File      Kind = "file"
	Sparse    Kind = "sparse" // a file with holes. Its digest covers the data blocks and their positions
	Directory Kind = "directory"
	Symlink   Kind = "symlink"
	Hardlink  Kind = "hardlink"
	Character Kind = "character"
	Block     Kind = "block"
	FIFO      Kind = "fifo"
	Stream    Kind = "stream" // the whole output of a source that does not write tar
)

// An Entry is one line of a list.
type Entry struct {
	Kind       Kind
	Mode       int64 // permissions, with the set-user-ID, set-group-ID and sticky bits
	UID, GID   int
	Size       int64 // for a device, the major and minor number (see Device)
	Modified   time.Time
	Digest     string // SHA-256 in hexadecimal
	Name       string // as in the archive
	Link       string // the target of a link
	Attributes string // extended attributes, ACLs and capabilities: NAME=DIGEST, in the order of their names, separated by commas
}

// Device returns the Size value for a device's entry.
func Device(major, minor int64) int64 { return major<<32 | minor }

// Head is a list's first line.
const Head = "# holdfast list 1: kind, mode, owner, group, size, modified, sha256, name, link, attributes\n"

// MaxLine bounds a line: a name and a link of 4096 bytes each, every byte escaped, and all attributes that fit in a file's extended header.
const MaxLine = 4 << 20

// appendLine appends an entry as ten tab-separated fields.
func appendLine(b []byte, e *Entry) []byte {
	b = append(b, e.Kind...)
	b = append(b, '\t', '0')
	b = strconv.AppendInt(b, e.Mode, 8)
	b = append(b, '\t')
	b = strconv.AppendInt(b, int64(e.UID), 10)
	b = append(b, '\t')
	b = strconv.AppendInt(b, int64(e.GID), 10)
	b = append(b, '\t')
	if e.Kind == Character || e.Kind == Block {
		b = strconv.AppendInt(b, e.Size>>32, 10)
		b = append(b, ',')
		b = strconv.AppendInt(b, e.Size&0xffffffff, 10)
	} else {
		b = strconv.AppendInt(b, e.Size, 10)
	}
	b = append(b, '\t')
	if e.Modified.IsZero() {
		b = append(b, '-')
	} else {
		b = e.Modified.UTC().AppendFormat(b, time.RFC3339Nano)
	}
	for _, f := range []string{e.Digest, e.Name, e.Link, e.Attributes} {
		b = appendField(append(b, '\t'), f)
	}
	return append(b, '\n')
}

// appendField quotes anything that could be misread, because names may contain any byte except 0.
func appendField(b []byte, f string) []byte {
	if f == "" {
		return append(b, '-')
	}
	if f == "-" || f[0] == '"' || !utf8.ValidString(f) || strings.ContainsFunc(f, unicode.IsControl) {
		return strconv.AppendQuote(b, f)
	}
	return append(b, f...)
}

func parseField(f string) (string, error) {
	switch {
	case f == "-":
		return "", nil
	case strings.HasPrefix(f, `"`):
		return strconv.Unquote(f)
	}
	return f, nil
}

// ParseLine parses a line of a list.
func ParseLine(line string) (Entry, error) {
	f := strings.Split(line, "\t")
	if len(f) != 10 {
		return Entry{}, fmt.Errorf("a line has %d fields instead of 10", len(f))
	}
	var errs [8]error
	e := Entry{Kind: Kind(f[0])}
	e.Mode, errs[0] = strconv.ParseInt(f[1], 8, 64)
	e.UID, errs[1] = strconv.Atoi(f[2])
	e.GID, errs[2] = strconv.Atoi(f[3])
	if major, minor, device := strings.Cut(f[4], ","); device {
		var a, b int64
		a, errs[3] = strconv.ParseInt(major, 10, 64)
		b, errs[7] = strconv.ParseInt(minor, 10, 64)
		e.Size = Device(a, b)
	} else {
		e.Size, errs[3] = strconv.ParseInt(f[4], 10, 64)
	}
	if f[5] != "-" {
		e.Modified, errs[4] = time.Parse(time.RFC3339Nano, f[5])
	}
	e.Digest, _ = parseField(f[6])
	e.Name, errs[5] = parseField(f[7])
	e.Link, errs[6] = parseField(f[8])
	e.Attributes, _ = parseField(f[9])
	for _, err := range errs {
		if err != nil {
			return Entry{}, fmt.Errorf("a line cannot be read: %w", err)
		}
	}
	return e, nil
}

// Lines reads the text of a list, without its first line.
func Lines(list io.Reader) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		s := bufio.NewScanner(list)
		s.Buffer(make([]byte, 64<<10), MaxLine)
		for first := true; s.Scan(); first = false {
			if first {
				if !bytes.HasPrefix(s.Bytes(), []byte(Head[:len("# holdfast list 1")])) {
					yield(nil, fmt.Errorf("this is not a list, or a later version of Holdfast wrote it"))
					return
				}
				continue
			}
			if !yield(s.Bytes(), nil) {
				return
			}
		}
		if err := s.Err(); err != nil {
			yield(nil, err)
		}
	}
}

// Entries reads a list (the uncompressed text).
func Entries(list io.Reader) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		for line, err := range Lines(list) {
			var e Entry
			if err == nil {
				e, err = ParseLine(string(line))
			}
			if !yield(e, err) || err != nil {
				return
			}
		}
	}
}

// sampled is roughly how many files of a list are compared with the previous list.
const sampled = 50_000

// Changes compares the files of two lists, in any order, and estimates how many files of the older one are gone or have other content in the
// newer one. If the older one has few files, the number is exact. Otherwise a sample is compared, chosen by name.
func Changes(older, newer io.Reader, files int64) (int64, error) {
	every := max(1, uint64(files/sampled))
	pick := func(e Entry) (uint64, bool) {
		h := fnv.New64a()
		io.WriteString(h, e.Name) //nolint:errcheck // a hash takes everything
		key := h.Sum64()
		key = (key ^ key>>32) * 0x9e3779b97f4a7c15 // spread out names that differ only in their last letter
		return key, (e.Kind == File || e.Kind == Sparse) && key>>32%every == 0
	}
	before, seen := map[uint64]string{}, int64(0)
	named := map[string]uint64{} // content to its only file: a renamed file, such as a rotated log, has not changed
	for e, err := range Entries(older) {
		if err != nil {
			return 0, err
		}
		if key, ok := pick(e); ok {
			digest, _ := hex.DecodeString(e.Digest[:min(32, len(e.Digest))])
			before[key] = string(digest)
			seen++
			if _, twice := named[before[key]]; twice {
				key = 0
			}
			named[string(digest)] = key
		}
	}
	same := int64(0)
	for e, err := range Entries(newer) {
		if err != nil {
			return 0, err
		}
		if e.Kind != File && e.Kind != Sparse {
			continue
		}
		digest, _ := hex.DecodeString(e.Digest[:min(32, len(e.Digest))])
		own, _ := pick(e)
		for _, key := range []uint64{own, named[string(digest)]} {
			if old, had := before[key]; had && old == string(digest) {
				same++
				delete(before, key)
				break
			}
		}
	}
	if every == 1 || seen == 0 {
		return seen - same, nil
	}
	return int64(float64(seen-same) / float64(seen) * float64(files)), nil
}
