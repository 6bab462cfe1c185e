package pgserver

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// An LSN is a position in the write-ahead log.
type LSN uint64

// endless is the end of a timeline that has not been left.
const endless LSN = math.MaxUint64

func parseLSN(text string) (LSN, error) {
	var high, low uint32
	if _, err := fmt.Sscanf(text, "%X/%X", &high, &low); err != nil {
		return 0, fmt.Errorf("%q is not a position in the WAL", text)
	}
	return LSN(high)<<32 | LSN(low), nil
}

// String returns PostgreSQL's notation.
func (n LSN) String() string { return fmt.Sprintf("%X/%X", uint64(n>>32), uint64(n&(1<<32-1))) }

// MarshalText returns PostgreSQL's notation.
func (n LSN) MarshalText() ([]byte, error) { return []byte(n.String()), nil }

// UnmarshalText reads PostgreSQL's notation.
func (n *LSN) UnmarshalText(text []byte) (err error) {
	*n, err = parseLSN(string(text))
	return err
}

// Whole returns a flushed or received position if a record certainly ends there, and 0 otherwise. PostgreSQL splits
// records only between pages. No replay ever reaches such a split if the primary crashes before it writes the rest.
func (n LSN) Whole() LSN {
	const smallestPage = 1024
	if n%smallestPage == 0 {
		return 0
	}
	return n
}

// A Point is a position on a timeline. Every copy has reached the zero Point.
type Point struct {
	Timeline uint32
	At       LSN
}

func (p Point) String() string { return fmt.Sprintf("%s@%d", p.At, p.Timeline) }

// ParsePoint reads the result of Point.String. It returns the zero Point for any other text.
func ParsePoint(text string) Point {
	position, number, _ := strings.Cut(text, "@")
	at, err1 := parseLSN(position)
	timeline, err2 := strconv.ParseUint(number, 10, 32)
	if err1 != nil || err2 != nil {
		return Point{}
	}
	return Point{uint32(timeline), at}
}

// A History lists the timelines of a copy, the oldest first, each with the position at which it ends.
type History []Point

// parseHistory reads the history file of a timeline.
func parseHistory(timeline uint32, text string) (h History) {
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) >= 2 {
			if p := ParsePoint(words[1] + "@" + words[0]); p.Timeline != 0 {
				h = append(h, p)
			}
		}
	}
	return append(h, Point{timeline, endless})
}

// Timeline returns the newest timeline.
func (h History) Timeline() uint32 { return h[len(h)-1].Timeline }

// endOf returns the position at which the history leaves a timeline, or 0 if it never was on it.
func (h History) endOf(timeline uint32) LSN {
	for _, p := range h {
		if p.Timeline == timeline {
			return p.At
		}
	}
	return 0
}

// Reaches reports whether a copy with this history that ends at a position has everything up to p.
func (h History) Reaches(end LSN, p Point) bool { return min(end, h.endOf(p.Timeline)) >= p.At }

// forkFrom returns the last point that two histories share. It is endless if they are the same, and zero if they share
// nothing.
func (h History) forkFrom(other History) (fork Point) {
	for _, p := range h {
		end := other.endOf(p.Timeline)
		if end == 0 && fork.Timeline == 0 { // the other's oldest history file may have been deleted
			continue
		} else if end == 0 {
			break
		}
		if fork = (Point{p.Timeline, min(p.At, end)}); p.At != end {
			break
		}
	}
	return fork
}
