package postgres

import (
	"context"
	"encoding/json"
	"fmt"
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

// String returns PostgreSQL's notation.
func (n LSN) String() string { return fmt.Sprintf("%X/%X", uint64(n>>32), uint64(n&(1<<32-1))) }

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
	// Exempt names some roles and databases whose commits wait for no standby, as ALTER does: "ROLE a IN DATABASE b".
	Exempt []string `json:"exempt"`
	// Limits are those among the server's options.
	Limits Limits `json:"limits"`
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

var replicationQuery = `select json_build_object('flushed', pg_current_wal_flush_lsn(),
	'names', current_setting('synchronous_standby_names'),
	'file_names', (select setting from pg_file_settings where name = 'synchronous_standby_names' order by seqno desc limit 1),
	'names_altered', exists (select from pg_file_settings where name = 'synchronous_standby_names' and sourcefile like '%/postgresql.auto.conf'),
	'commit', (select setting from pg_settings where name = 'synchronous_commit' and source not in ('user', 'database', 'database user')),
	'exempt', array(select coalesce(nullif(concat_ws(' IN ', 'ROLE ' || nullif(setrole, 0)::regrole,
			(select 'DATABASE ' || quote_ident(datname) from pg_database where oid = setdatabase)), ''), 'ROLE ALL')
		from pg_db_role_setting, unnest(setconfig) c where c ~* '^synchronous_commit=(off|local|false|no|0)$' order by 1 limit 3),
	'limits', ` + limitsQuery("source = 'command line'") + `,
	'senders', (select json_agg(r order by pid) from pg_stat_replication r))`

// Replication asks the primary on this node. It fails on a standby.
func (s Server) Replication(ctx context.Context) (Replication, error) {
	return queryObject[Replication](ctx, s, replicationQuery)
}

func queryObject[T Replication | Reception](ctx context.Context, s Server, query string) (answer T, err error) {
	out, err := s.query(ctx, queryLimit, query)
	if err != nil {
		return answer, err
	}
	_, object, _ := strings.Cut(out, "{") // warnings of the connection come first
	if err := json.Unmarshal([]byte("{"+object), &answer); err != nil {
		return answer, fmt.Errorf("read the state of the replication: %w", err)
	}
	return answer, nil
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
	Replayed LSN    `json:"replayed"`
	Receiver int    `json:"receiver"` // the process that streams from the primary, or 0
	Paused   bool   `json:"paused"`
	Limits   Limits `json:"limits"` // only while it is paused
}

var receptionQuery = `select json_build_object('replayed', pg_last_wal_replay_lsn(),
	'receiver', (select pid from pg_stat_wal_receiver where status = 'streaming'),
	'paused', pg_is_wal_replay_paused(), 'limits', ` + limitsQuery("pg_is_wal_replay_paused()") + `)`

// Reception asks the standby on this node.
func (s Server) Reception(ctx context.Context) (Reception, error) {
	return queryObject[Reception](ctx, s, receptionQuery)
}

func lastLine(text string) string { return text[strings.LastIndexByte(text, '\n')+1:] }
