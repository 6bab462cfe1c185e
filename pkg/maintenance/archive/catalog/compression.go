package catalog

import (
	"fmt"
	"slices"
	"strings"
)

// A Compression is an image's compression method.
type Compression string

// Each can be decompressed by the program of the same name, directly or through tar.
const (
	Plain Compression = "none"
	Gzip  Compression = "gzip"
	Bzip2 Compression = "bzip2"
	Zstd  Compression = "zstd"
)

// Compressions lists all compression methods.
var Compressions = []Compression{Plain, Gzip, Bzip2, Zstd}

// ParseCompression parses a name. An empty name means Plain.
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
