package pgserver

import (
	"context"
	"fmt"
	"regexp"
)

// An Anchor identifies the last bytes that a primary has written to its WAL, as FILE:OFFSET:DIGEST. A primary that is
// set back soon passes its old position again, but with other bytes.
type Anchor string

const anchorQuery = `(select file_name || ':' || file_offset - 64 || ':' ||
	encode(sha224(pg_read_binary_file('pg_wal/' || file_name, file_offset - 64, 64, true)), 'hex')
	from pg_walfile_name_offset(pg_current_wal_flush_lsn()) where file_offset >= 64)`

var anchorParts = regexp.MustCompile(`^([0-9A-F]{24}):([0-9]+):([0-9a-f]+)$`)

// Contradicts reports whether the running server has other bytes at an anchor. A file that is gone proves nothing.
func (s Server) Contradicts(ctx context.Context, a Anchor) (bool, error) {
	m := anchorParts.FindStringSubmatch(string(a))
	if m == nil {
		return false, nil
	}
	out, err := s.query(ctx, queryLimit, fmt.Sprintf("select encode(sha224(pg_read_binary_file('pg_wal/%s', %s, 64, true)), 'hex') <> '%s'", m[1], m[2], m[3]))
	return lastLine(out) == "t", err
}
