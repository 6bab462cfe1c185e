package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
)

// An LSN is a position in the write-ahead log.
type LSN uint64

func parseLSN(text string) (LSN, error) {
	var high, low uint32
	if _, err := fmt.Sscanf(text, "%X/%X", &high, &low); err != nil {
		return 0, fmt.Errorf("%q is not a position in the WAL", text)
	}
	return LSN(high)<<32 | LSN(low), nil
}

// UnmarshalText reads PostgreSQL's notation.
func (n *LSN) UnmarshalText(text []byte) (err error) {
	*n, err = parseLSN(string(text))
	return err
}

// Replication is a primary's view of its standbys.
type Replication struct {
	Flushed LSN `json:"flushed"`
	// Names is synchronous_standby_names as it is in effect, and FileNames as the next reload will set it.
	Names     string   `json:"names"`
	FileNames string   `json:"file_names"`
	Senders   []Sender `json:"senders"`
	// NamesAltered means that ALTER SYSTEM has set synchronous_standby_names.
	NamesAltered bool `json:"names_altered"`
	// Commit is the server's synchronous_commit, or "" if a setting of the user or the database hides it.
	Commit string `json:"commit"`
}

// A Sender is a row of pg_stat_replication.
type Sender struct {
	Name     string `json:"application_name"`
	PID      int    `json:"pid"`
	State    string `json:"state"`
	Sync     string `json:"sync_state"`
	Sent     LSN    `json:"sent_lsn"`
	Flushed  LSN    `json:"flush_lsn"`
	Replayed LSN    `json:"replay_lsn"`
}

// SendersOf returns the connections of a node. There are two while the primary has not noticed the end of the older one.
func (r Replication) SendersOf(node string) []Sender {
	var out []Sender
	for _, s := range r.Senders {
		if strings.EqualFold(s.Name, node) {
			out = append(out, s)
		}
	}
	return out
}

const replicationQuery = `select json_build_object('flushed', pg_current_wal_flush_lsn(),
	'names', current_setting('synchronous_standby_names'),
	'file_names', (select setting from pg_file_settings where name = 'synchronous_standby_names' order by seqno desc limit 1),
	'names_altered', exists (select from pg_file_settings where name = 'synchronous_standby_names' and sourcefile like '%/postgresql.auto.conf'),
	'commit', (select setting from pg_settings where name = 'synchronous_commit' and source not in ('user', 'database', 'database user')),
	'senders', (select json_agg(r order by pid) from pg_stat_replication r))`

// Replication asks the primary on this node. It fails on a standby.
func (s Server) Replication(ctx context.Context) (Replication, error) {
	var r Replication
	out, err := s.query(ctx, queryLimit, replicationQuery)
	if err != nil {
		return r, err
	}
	_, object, _ := strings.Cut(out, "{") // warnings of the connection come first
	if err := json.Unmarshal([]byte("{"+object), &r); err != nil {
		return r, fmt.Errorf("read the state of the replication: %w", err)
	}
	return r, nil
}

// IsFull reports whether a server has refused a query because all its connections are in use.
func IsFull(err error) bool {
	return err != nil && (strings.Contains(err.Error(), "too many clients already") || strings.Contains(err.Error(), "remaining connection slots"))
}

// Checkpoint makes a checkpoint on this node.
func (s Server) Checkpoint(ctx context.Context) error {
	_, err := s.query(ctx, checkpointLimit, "checkpoint")
	return err
}

// Reception is a standby's view of the replication.
type Reception struct {
	Replayed LSN
	Receiver int // the process that streams from the primary, or 0
}

// Reception asks the standby on this node.
func (s Server) Reception(ctx context.Context) (Reception, error) {
	out, err := s.query(ctx, queryLimit, "select pg_last_wal_replay_lsn(), (select pid from pg_stat_wal_receiver where status = 'streaming')")
	if err != nil {
		return Reception{}, err
	}
	replayed, pid, _ := strings.Cut(lastLine(out), "|")
	var r Reception
	r.Receiver, _ = strconv.Atoi(pid)
	r.Replayed, err = parseLSN(replayed)
	return r, err
}

func lastLine(text string) string { return text[strings.LastIndexByte(text, '\n')+1:] }
