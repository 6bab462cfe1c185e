package pgserver

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/util/shellwords"
)

// The cluster passes the settings that safety rests on as options of the server, which beat every file and ALTER SYSTEM.
// Only synchronous_standby_names must change while the server runs. It stands in the file that the server reads last.

const namesSetting = "synchronous_standby_names"

var targets = []string{"recovery_target", "recovery_target_lsn", "recovery_target_name", "recovery_target_time", "recovery_target_xid"}

// replaySettings make a standby keep and apply all that it receives, and stay a standby. The values are spelt as the
// server shows them.
func replaySettings() Settings {
	s := Settings{"recovery_target_timeline": "latest", "recovery_min_apply_delay": "0", "promote_trigger_file": "", "fsync": "on"}
	for _, name := range targets {
		s[name] = ""
	}
	return s
}

func ownedQuery() string {
	return "(select json_object_agg(name, current_setting(name, true)) from unnest('{" +
		strings.Join(slices.Sorted(maps.Keys(replaySettings())), ",") + "}'::text[]) name)"
}

// owned returns the settings that the cluster passes as options. The application's own start options overrule them.
func (l Layout) owned() Settings {
	const withoutTriggerFile = 16
	s := replaySettings()
	s["data_directory"], s["hot_standby"] = l.Data, "on"
	s["wal_receiver_status_interval"] = "1s" // with 0, a standby confirms nothing
	if v, _ := strconv.Atoi(l.Version()); v >= withoutTriggerFile {
		delete(s, "promote_trigger_file")
	}
	switch {
	case !l.Synchronous:
		delete(s, "fsync")
	case strings.EqualFold(l.Settings["synchronous_commit"], "remote_apply"):
		s["synchronous_commit"] = "remote_apply"
	default:
		s["synchronous_commit"] = "on"
	}
	if slot := l.SlotOf(l.Self); slot != "" {
		s["primary_slot_name"] = slot
	}
	for _, name := range []string{"restore_command", "recovery_end_command"} { // a promotion waits for both
		if l.Pgsql && l.Params[name] == "" {
			s[name] = ""
		}
	}
	for name := range optionSettings(l.Options) {
		delete(s, name)
	}
	return s
}

// startOptions returns the server's options as shell words. A password stays out of them, because every user can list
// them.
func (l Layout) startOptions() (options string) {
	s := l.owned()
	s["config_file"] = l.Config
	if host := l.Defined["pghost"]; l.Pgsql && host != "" && !filepath.IsAbs(host) {
		s["listen_addresses"] = host
	}
	for _, name := range slices.Sorted(maps.Keys(s)) { // first, because the server refuses an empty target after a set one
		options += "-c " + shellwords.Quote(name+"="+s[name]) + " "
	}
	conninfo := password.ReplaceAllString(l.Primary, "") + " application_name=" + strings.ToLower(l.Self)
	if connectionValue(conninfo, "dbname") == "" { // only sync_replication_slots uses it
		conninfo += " dbname=postgres"
	}
	if password.MatchString(l.Primary) {
		conninfo += " passfile='" + filepath.Join(l.Work(), "passfile") + "'"
	}
	return options + l.Options + " -c " + shellwords.Quote("primary_conninfo="+conninfo)
}

// Overruled lists the configured settings that have no effect, because the cluster sets them otherwise.
func (l Layout) Overruled() (names []string) {
	for name, value := range l.owned() {
		if configured, set := l.Settings[name]; set && name != "data_directory" && !strings.EqualFold(configured, value) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Overridden lists the start options that keep the cluster from choosing the standby.
func (l Layout) Overridden() []string {
	if _, given := optionSettings(l.Options)[namesSetting]; given && l.Synchronous {
		return []string{namesSetting}
	}
	return nil
}

// Deviation names a setting of a running standby that a start by the cluster would set otherwise, or returns "".
func (l Layout) Deviation(r Reception) string {
	owned := l.owned()
	for _, name := range slices.Sorted(maps.Keys(r.Owned)) {
		if want, ok := owned[name]; ok && r.Owned[name] != want {
			return fmt.Sprintf("%s = '%s'", name, r.Owned[name])
		}
	}
	if !strings.EqualFold(r.Name, l.Self) {
		return "a primary_conninfo without application_name=" + strings.ToLower(l.Self)
	}
	return ""
}

// Obstacle names a setting in effect that keeps a standby from replaying all its WAL at once, or returns "".
func (s Settings) Obstacle() string {
	for _, name := range append([]string{"recovery_min_apply_delay", "recovery_target_timeline"}, targets...) {
		if value, known := s[name]; known && value != replaySettings()[name] {
			return fmt.Sprintf("%s = '%s'", name, value)
		}
	}
	return ""
}

// target names the setting that ends a recovery early, or returns "".
func (s Settings) target() string {
	for _, name := range targets {
		if s[name] != "" {
			return fmt.Sprintf("%s = '%s'", name, s[name])
		}
	}
	return ""
}

// NamesFor returns the synchronous_standby_names that makes a primary wait for a node, or for nobody if that is "".
func NamesFor(node string) string {
	if node == "" {
		return ""
	}
	return `"` + strings.ToLower(node) + `"`
}

// FileNames returns the synchronous_standby_names of the file that the server reads last.
func (d Directory) FileNames() (names string, set bool) {
	p := newParser(d.rights)
	text, _ := readFile(d.file(AlteredFile))
	if p.parse(d.file(AlteredFile), text, 0) != nil { // what it includes may overrule the rest
		return "", false
	}
	names, set = p.Settings[namesSetting]
	return names, set
}

// WaitFor orders the running server to wait for a node, or for nobody if that is "". It does not wait for the effect.
func (s Server) WaitFor(ctx context.Context, node string) error {
	if names, set := s.Dir().FileNames(); !set || names != NamesFor(node) {
		// ALTER SYSTEM takes turns with the administrator's own. But it can be switched off, and it needs a login.
		if _, err := s.query(ctx, queryLimit, "alter system set "+namesSetting+" = "+literal(NamesFor(node))); err != nil {
			if err := s.edit(ctx, "configure", namesSetting, NamesFor(node)); err != nil {
				return err
			}
		}
	}
	s.Dir().Reload()
	return nil
}
