package config

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A Snapshot is a saved definition: a cluster file with a header of comments, so that it can be read, compared and
// applied like any other. The checksum in the header covers the rest of the file.
type Snapshot struct {
	Name        string
	Description string
	Cluster     string
	Version     uint64 // of the definition
	Taken       time.Time
	By          string
	Definition  *cluster.Definition
}

// MaxDescription is the maximum length of a snapshot's description, the same as in PowerHA.
const MaxDescription = 255

const snapshotMark = "# Holdfast snapshot"

// EncodeSnapshot encodes a snapshot. The result contains the parameters of fence devices, including secrets, so store
// it in files of mode 0600.
func EncodeSnapshot(s *Snapshot) ([]byte, error) {
	body, err := EncodeCluster(s.Definition)
	if err != nil {
		return nil, err
	}
	return s.Around(body)
}

// Around is like EncodeSnapshot, for a caller that has the result of EncodeCluster already.
func (s *Snapshot) Around(body []byte) ([]byte, error) {
	if len(s.Description) > MaxDescription {
		return nil, fmt.Errorf("the description has %d bytes, but at most %d are allowed", len(s.Description), MaxDescription)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n# name: %s\n# description: %s\n# cluster: %s\n# version: %d\n# taken: %s\n# by: %s\n", snapshotMark, plainLine(s.Name), plainLine(s.Description),
		plainLine(s.Cluster), s.Version, s.Taken.UTC().Format(time.RFC3339), plainLine(s.By))
	fmt.Fprintf(&b, "# sha256: %s\n%s", checksum(b.String(), body), body)
	return []byte(b.String()), nil
}

func checksum(head string, body []byte) string {
	h := sha256.New()
	h.Write([]byte(head))
	h.Write(body)
	return hex.EncodeToString(h.Sum(nil))
}

func plainLine(s string) string { return phrase.OneLine(strings.ToValidUTF8(s, "?")) }

// DecodeSnapshot parses the output of EncodeSnapshot. It refuses a modified or damaged file, which can still be
// reviewed and applied as a plain cluster file.
func DecodeSnapshot(name string, data []byte) (*Snapshot, error) {
	s := &Snapshot{}
	rest := data
	sum := ""
	for first := true; sum == ""; first = false {
		line, after, ok := bytes.Cut(rest, []byte("\n"))
		text := string(line)
		if !ok || first && text != snapshotMark {
			return nil, fmt.Errorf("%s is not a snapshot, because it does not begin with %q and a header with a checksum", name, snapshotMark)
		}
		if key, value, found := strings.Cut(strings.TrimPrefix(text, "# "), ":"); !first && found && strings.HasPrefix(text, "# ") {
			if err := s.set(key, strings.TrimSpace(value), &sum); err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
		} else if !first {
			return nil, fmt.Errorf("%s: unexpected line %q in the header", name, text)
		}
		if sum == "" {
			rest = after
			continue
		}
		head := string(data[:len(data)-len(rest)])
		if got := checksum(head, after); got != sum {
			return nil, fmt.Errorf("%s was changed or damaged after it was taken; its checksum begins with %.12s, but the header has %.12s", name, got, sum)
		}
		rest = after
	}
	d, err := DecodeStored(name, rest)
	if err != nil {
		return nil, err
	}
	s.Definition = d
	return s, nil
}

func (s *Snapshot) set(key, value string, sum *string) error {
	var err error
	switch key {
	case "name":
		s.Name = value
	case "description":
		s.Description = value
	case "cluster":
		s.Cluster = value
	case "version":
		s.Version, err = strconv.ParseUint(value, 10, 64)
	case "taken":
		s.Taken, err = time.Parse(time.RFC3339, value)
	case "by":
		s.By = value
	case "sha256":
		if len(value) != 64 {
			return fmt.Errorf("the checksum %q has a wrong length", value)
		}
		*sum = value
	default:
		return fmt.Errorf("unknown key %q in the header", key)
	}
	if err != nil {
		return fmt.Errorf("the header has %s %q: %w", key, value, err)
	}
	return nil
}
