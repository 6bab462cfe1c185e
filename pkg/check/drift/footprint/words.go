package footprint

import (
	"hash/crc32"
	"regexp"
	"slices"
)

// words remembers which names a text has, in four bytes each and without the text. A name inside a path keeps its slash,
// and one that stands where a host would is also there with an @ before it.
type words []uint32

var (
	nameInText = regexp.MustCompile(`/?\w[\w.+-]*`)
	// A host is in a URL, before a port, or behind a key such as "host", or else it has a name that no keyword has.
	hostsInText = []*regexp.Regexp{
		regexp.MustCompile(`(?://|@)(\w[\w.-]*)`),
		regexp.MustCompile(`(\w[\w.-]*):[0-9]`),
		regexp.MustCompile(`(?i)(?:host|hostname|server|addr|address|pass|peer|replicaof)["']?[ \t=:]+["']?(\w[\w.-]*)`),
		regexp.MustCompile(`[\s=,"'](\w+[0-9.-][\w.-]*)`),
	}
)

func wordsIn(text []byte) (w words) {
	for _, name := range nameInText.FindAll(text, -1) {
		w = append(w, crc32.ChecksumIEEE(name))
	}
	for _, place := range hostsInText {
		for _, m := range place.FindAllSubmatch(text, -1) {
			w = append(w, crc32.ChecksumIEEE(append([]byte("@"), m[1]...)))
		}
	}
	slices.Sort(w)
	return slices.Clone(slices.Compact(w))
}

func (w words) has(name string) bool {
	_, found := slices.BinarySearch(w, crc32.ChecksumIEEE([]byte(name)))
	return found
}
