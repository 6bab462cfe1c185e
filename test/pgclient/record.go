package pgclient

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// The first words of a client's lines.
const (
	confirmed = "confirmed"
	primary   = "primary"
)

// A Record is what all clients of one database have seen. They must share a clock. It is safe for concurrent use.
type Record struct {
	mu   sync.Mutex
	rows []Row
	// reigns are by client and connection. A server that is a primary stays one for as long as a connection lasts.
	reigns map[string]*reign
}

// A Row is one confirmed insert.
type Row struct {
	Writer string
	N      int
	At     time.Time
}

func (r Row) String() string { return fmt.Sprintf("%s/%d", r.Writer, r.N) }

// A reign is a time throughout which a server certainly was a primary.
type reign struct {
	node     string
	from, to time.Time
}

// Add takes one line of a client. node is the machine of its server, or "" if the client uses an address that moves.
func (r *Record) Add(node, line string) error {
	var kind, name string
	var n int
	var answered, asked int64
	if _, err := fmt.Sscan(line, &kind, &name, &n, &answered, &asked); err != nil {
		return fmt.Errorf("the client wrote %q: %w", line, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	key := fmt.Sprint(name, "/", n)
	switch {
	case kind == confirmed:
		r.rows = append(r.rows, Row{Writer: name, N: n, At: time.Unix(0, answered)})
	case node == "":
	case r.reigns[key] != nil:
		r.reigns[key].to = time.Unix(0, asked)
	default:
		if r.reigns == nil {
			r.reigns = map[string]*reign{}
		}
		r.reigns[key] = &reign{node: node, from: time.Unix(0, answered), to: time.Unix(0, asked)}
	}
	return nil
}

// Confirmed returns the rows that were confirmed to the writers whose names have the prefix.
func (r *Record) Confirmed(prefix string) []Row {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(r.rows), func(row Row) bool { return !strings.HasPrefix(row.Writer, prefix) })
}

// Missing returns those of the rows that the table lacks. table is the output of the query Rows.
func Missing(rows []Row, table string) []Row {
	there := map[string]bool{}
	for row := range strings.FieldsSeq(table) {
		there[row] = true
	}
	return slices.DeleteFunc(slices.Clone(rows), func(row Row) bool { return there[row.String()] })
}

// LongestGap returns the longest time between two of the rows, of which the later was confirmed after since.
func LongestGap(rows []Row, since time.Time) (longest time.Duration) {
	for i := 1; i < len(rows); i++ {
		if rows[i].At.After(since) {
			longest = max(longest, rows[i].At.Sub(rows[i-1].At))
		}
	}
	return longest
}

// TwoPrimaries describes each time in which two nodes certainly were primaries.
func (r *Record) TwoPrimaries() (out []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range r.reigns {
		for _, b := range r.reigns {
			// b was a primary at some moment from the earlier of its times to the later. a certainly was one throughout its own.
			if a.node != b.node && a.from.Before(a.to) && a.from.Before(b.to) && b.from.Before(a.to) {
				out = append(out, fmt.Sprintf("%s was a primary at %s, and %s from %s to %s", b.node, b.from.Format(time.StampMilli),
					a.node, a.from.Format(time.StampMilli), a.to.Format(time.StampMilli)))
			}
		}
	}
	slices.Sort(out)
	return out
}
