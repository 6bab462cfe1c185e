package catalog

import (
	"fmt"
	"slices"
	"strings"
)

// A Compression is how an image is compressed.
type Compression string

// Each can be undone by the program of the same name, and by tar with it.
const (
	Plain Compression = "none"
	Gzip  Compression = "gzip"
	Bzip2 Compression = "bzip2"
	Zstd  Compression = "zstd"
)

// Compressions are all there are.
var Compressions = []Compression{Plain, Gzip, Bzip2, Zstd}

// ParseCompression reads a name. An empty one is Plain.
func ParseCompression(name string) (Compression, error) {
	c := Compression(strings.ToLower(name))
	if c == "" {
		return Plain, nil
	}
	if !slices.Contains(Compressions, c) {
		return "", fmt.Errorf("unknown compression %q: use none, gzip, bzip2 or zstd", name)
	}
	return c, nil
}

func (c Compression) extension() string {
	return map[Compression]string{Gzip: ".gz", Bzip2: ".bz2", Zstd: ".zst"}[c]
}
