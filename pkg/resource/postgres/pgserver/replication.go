package pgserver

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

// Replication is a primary's view of its standbys and its commits.
type Replication struct {
	Clock    float64 `json:"clock"`   // the server's, in seconds
	Started  string  `json:"started"` // differs for each start of the server
	Timeline uint32  `json:"timeline"`
	Anchor   Anchor  `json:"anchor"`
	Flushed  LSN     `json:"flushed"`
	// Names is synchronous_standby_names as it is in effect.
	Names   string   `json:"names"`
	Senders []Sender `json:"senders"`
	// Commit is synchronous_commit.
	Commit string `json:"commit"`
	// Exempt names some roles and databases whose commits wait for no standby, as ALTER does: "ROLE a IN DATABASE b".
	Exempt []string `json:"exempt"`
	// ExemptSessions has the start of each session of those, by process.
	ExemptSessions map[int]float64 `json:"exempt_sessions"`
	// Waiting is the oldest transaction whose commit waits for a standby, or 0.
	Waiting uint64 `json:"waiting"`
}

// A Sender is a row of pg_stat_replication.
type Sender struct {
	Name     string `json:"application_name"`
	Address  string `json:"client_addr"`
	PID      int    `json:"pid"`
	State    string `json:"state"`
	Sync     string `json:"sync_state"`
	Sent     LSN    `json:"sent_lsn"`
	Flushed  LSN    `json:"flush_lsn"`
	Replayed LSN    `json:"replay_lsn"`
}

// Streams reports whether the receiver has caught up once, and reports its position.
func (s Sender) Streams() bool { return s.State == "streaming" && s.Flushed != 0 }

// SendersOf returns the connections that use a node's name. Anybody who may replicate can do that.
func (r Replication) SendersOf(node string) []Sender {
	var out []Sender
	for _, s := range r.Senders {
		if strings.EqualFold(s.Name, node) {
			out = append(out, s)
		}
	}
	return out
}

// CommitsAlone reports whether the server's own setting lets commits end before a standby has them.
func (r Replication) CommitsAlone() bool { return r.Commit == "off" || r.Commit == "local" }

const replicationQuery = `with exempt as (select setrole, setdatabase from pg_db_role_setting, unnest(setconfig) c
		where c ~* '^synchronous_commit=(off|local|false|no|0)$')
	select json_build_object('clock', extract(epoch from now()), 'flushed', pg_current_wal_flush_lsn(),
	'timeline', ('x' || left(pg_walfile_name(pg_current_wal_flush_lsn()), 8))::bit(32)::bigint,
	'started', extract(epoch from pg_postmaster_start_time())::text, 'anchor', ` + anchorQuery + `,
	'names', current_setting('synchronous_standby_names'), 'commit', current_setting('synchronous_commit'),
	'exempt', array(select coalesce(nullif(concat_ws(' IN ', 'ROLE ' || nullif(setrole, 0)::regrole,
			(select 'DATABASE ' || quote_ident(datname) from pg_database where oid = setdatabase)), ''), 'ROLE ALL')
		from exempt order by 1 limit 3),
	'exempt_sessions', (select json_object_agg(pid, extract(epoch from backend_start)) from exempt, pg_stat_get_activity(null)
		where backend_type = 'client backend' and pid <> pg_backend_pid() and setrole in (0, usesysid) and setdatabase in (0, datid)),
	'waiting', (select min(backend_xid::text::bigint) from pg_stat_get_activity(null) where wait_event = 'SyncRep'),
	'senders', (select json_agg(r order by pid) from pg_stat_replication r))`

// Replication asks the primary on this node. It fails on a standby.
func (s Server) Replication(ctx context.Context) (Replication, error) {
	return queryObject[Replication](ctx, s, replicationQuery)
}

func queryObject[T Replication | Reception | Profile | stock | door](ctx context.Context, s Server, query string) (answer T, err error) {
	out, err := s.query(ctx, queryLimit, query)
	if err != nil {
		return answer, err
	}
	_, object, _ := strings.Cut(out, "{") // warnings come first
	if err := json.Unmarshal([]byte("{"+object), &answer); err != nil {
		return answer, fmt.Errorf("read the state of the replication: %w", err)
	}
	return answer, nil
}

// Checkpoint makes a checkpoint on this node.
func (s Server) Checkpoint(ctx context.Context) error {
	_, err := s.queryAside(ctx, checkpointLimit, "checkpoint")
	if errors.Is(err, ErrNoLogin) {
		_, err = s.query(ctx, checkpointLimit, "checkpoint")
	}
	return err
}

// Reception is a standby's view of the replication.
type Reception struct {
	Received LSN `json:"received"` // since the server's start
	Replayed LSN `json:"replayed"`
	// Receiver is the process that streams from the primary, or 0. Timeline is the one that it receives.
	Receiver int    `json:"receiver"`
	Timeline uint32 `json:"timeline"`
	// Name is the application_name under which it connects.
	Name   string `json:"name"`
	Paused bool   `json:"paused"`
	Limits Limits `json:"limits"` // only while it is paused
	// Replayers are the startup process, and the checkpointer, for which it may wait.
	Replayers []int `json:"replayers"`
	// Waits means that the replay waits for a query or for restore_command.
	Waits bool `json:"waits"`
	// Owned has the values in effect of the settings that a standby's safety rests on.
	Owned Settings `json:"owned"`
}

var receptionQuery = `select json_build_object('replayed', pg_last_wal_replay_lsn(), 'received', pg_last_wal_receive_lsn(),
	'receiver', (select pid from pg_stat_wal_receiver where status = 'streaming'),
	'timeline', (select received_tli from pg_stat_wal_receiver where status = 'streaming'),
	'name', substring(current_setting('primary_conninfo') from '.*\mapplication_name *= *''?([^ '']*)'),
	'replayers', array(select pid from pg_stat_get_activity(null) where backend_type in ('startup', 'checkpointer') order by backend_type desc),
	'waits', exists(select from pg_stat_get_activity(null) where backend_type = 'startup' and
			(wait_event_type in ('Lock', 'BufferPin') or wait_event ~ '^RecoveryConflict|Command$')
		or current_setting('server_version_num')::int < 130000 and state <> 'idle' and pid <> pg_backend_pid()),
	'owned', ` + ownedQuery() + `,
	'paused', pg_is_wal_replay_paused(), 'limits', ` + limitsQuery("pg_is_wal_replay_paused()") + `)`

// Reception asks the standby on this node. It fails on a primary.
func (s Server) Reception(ctx context.Context) (Reception, error) {
	return queryObject[Reception](ctx, s, receptionQuery)
}

// ResumeReplay ends a pause. At a recovery target that would promote the server, so the caller rules one out.
func (s Server) ResumeReplay(ctx context.Context) error {
	_, err := s.query(ctx, queryLimit, "select pg_wal_replay_resume()")
	return err
}

// EndQueries ends the transactions on a standby, which may hold up its replay.
func (s Server) EndQueries(ctx context.Context) error {
	_, err := s.query(ctx, queryLimit, `select count(pg_terminate_backend(pid)) from pg_stat_activity
		where backend_type = 'client backend' and state <> 'idle' and pid <> pg_backend_pid()`)
	return err
}

func lastLine(text string) string { return text[strings.LastIndexByte(text, '\n')+1:] }

// literal quotes a text for SQL.
func literal(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
