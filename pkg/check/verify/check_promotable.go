package verify

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// A Database is a node's view of a promotable application.
type Database struct {
	Version string `json:"version,omitempty"` // PostgreSQL's major version
	// Config is the configuration file. It is empty while the node has none, and then so are the settings.
	Config string `json:"config,omitempty"`
	// Settings has those of DatabaseSettings that are configured.
	Settings map[string]string `json:"settings,omitempty"`
	// Sources has the file that sets each of those, or "" for a start option.
	Sources map[string]string `json:"sources,omitempty"`
	// Overruled lists the configured settings that the cluster sets otherwise when it starts the server.
	Overruled []string `json:"overruled,omitempty"`
	// Overridden lists the settings that the cluster must change, and cannot.
	Overridden []string `json:"overridden,omitempty"`
	// Checksums is nil while the node has no data.
	Checksums *bool `json:"checksums,omitempty"`
	// BootStart says what starts the server outside the cluster, and BootFix is the command against that.
	BootStart string `json:"boot_start,omitempty"`
	BootFix   string `json:"boot_fix,omitempty"`
	// Unlogged means that an unlogged table has rows.
	Unlogged bool `json:"unlogged,omitempty"`
}

// DatabaseSettings are the settings that the checks read. None of them is secret.
var DatabaseSettings = []string{"fsync", "full_page_writes", "hot_standby", "listen_addresses", "max_wal_senders", "synchronous_commit",
	"wal_keep_segments", "wal_keep_size", "wal_level", "wal_log_hints", "wal_sender_timeout", "primary_slot_name"}

// newestDatabase is the newest major version of PostgreSQL that Holdfast is tested with.
const newestDatabase = 18

// longSenderTimeout is the wal_sender_timeout above which writes hang noticeably.
const longSenderTimeout = 10 * time.Second

var promotableChecks = []Check{
	{ID: "V1220", Severity: api.SeverityError, Title: "a promotable application can run as it is defined", run: checkPromotableDefinition,
		Why: "its standbys could not follow, or could not take over", Fix: "change the definition as the finding says"},
	{ID: "V1221", Severity: api.SeverityError, Title: "only the cluster starts a replicated database", run: checkDatabaseBoot, Needs: []string{"databases"},
		Why: "a former primary would come up writable beside the new one", Fix: "keep the system from starting it"},
	{ID: "V1222", Severity: api.SeverityError, Title: "the database is set up for standbys", run: checkDatabaseSettings, Needs: []string{"databases"},
		Why: "no other node would get a current copy", Fix: "change the setting on each node"},
	{ID: problem.CheckConfirmedWrites, Severity: api.SeverityWarning, Title: "a takeover loses no confirmed write", run: checkConfirmedWrites, Needs: []string{"databases"},
		Why: "a takeover can lose confirmed writes", Fix: "set rep_mode:sync, or waive this if the loss is acceptable"},
	{ID: "V1224", Severity: api.SeverityWarning, Title: "the primary notices a lost standby soon", run: checkSenderTimeout, Needs: []string{"databases"},
		Why: "writes can hang that long when the standby or the link to it fails", Fix: "set wal_sender_timeout = 3s on each node"},
	{ID: "V1225", Severity: api.SeverityWarning, Title: "a former primary can return without a full copy", run: checkRewind, Needs: []string{"databases"},
		Why: "the whole database is copied, and until then no other node can take over", Fix: "change the setting on each node"},
	{ID: "V1226", Severity: api.SeverityWarning, Title: "Holdfast is tested with the promotable application's version", run: checkDatabaseVersion, Needs: []string{"databases"},
		Why: "a newer version may have files or settings that Holdfast does not know",
		Fix: "try a move, a crash of the primary and a crash of the standby; then waive this"},
	{ID: "V1227", Severity: api.SeverityInfo, Title: "the database's configuration agrees with what the cluster sets", run: checkOverruled, Needs: []string{"databases"},
		Why: "the configured value has no effect", Fix: "remove it. If you need it, put it into the application's parameters or start options"},
	{ID: "V1228", Severity: api.SeverityWarning, Title: "the database keeps no rows in unlogged tables", run: checkUnlogged, Needs: []string{"databases"},
		Why: "a move, a takeover and a crash empty them, because no standby has their rows",
		Fix: "run ALTER TABLE NAME SET LOGGED for each table whose relpersistence in pg_class is u, or waive this if their rows may be lost"},
}

func (in *Input) eachPromotable(f func(g *cluster.ResourceGroup, a *cluster.ApplicationController, object string)) {
	in.eachGroup(func(g *cluster.ResourceGroup) {
		for _, name := range g.Applications {
			if a := in.Definition.ApplicationController(name); a != nil && a.Promotable {
				f(g, a, "application_controller "+name)
			}
		}
	})
}

func (in *Input) eachDatabase(f func(node string, a *cluster.ApplicationController, object string, db Database)) {
	in.eachPromotable(func(_ *cluster.ResourceGroup, a *cluster.ApplicationController, object string) {
		in.each([]string{"databases"}, func(n *cluster.Node, facts *Facts) {
			if db, ok := facts.Databases[a.Name]; ok {
				f(n.Name, a, object, db)
			}
		})
	})
}

func checkPromotableDefinition(in *Input, h *hits) {
	in.eachPromotable(func(g *cluster.ResourceGroup, a *cluster.ApplicationController, object string) {
		if a.RepMode() == "sync" && a.CopyMethod == cluster.NoCopyMethod {
			h.add("", object, "rep_mode is sync, but copy_method is none, so a crashed primary cannot start again").
				fixed("leave copy_method out, to use the shipped one")
		}
		if isOn(a.Params["restart_on_promote"]) {
			h.add("", object, "restart_on_promote would hide from a former primary that it has diverged").fixed("leave restart_on_promote out")
		}
		if address := in.replicationAddress(g, a); address != "" && g.Ordered() {
			stageOf := func(class, name string) int {
				return slices.IndexFunc(in.Definition.Stages(g), func(s []cluster.Step) bool { return slices.Contains(s, cluster.Step{Class: class, Name: name}) })
			}
			if stageOf("service_ip", address) >= stageOf("application_controller", a.Name) {
				h.add("", object, "the address %s does not come before the database, so in a move the standby misses the primary's last WAL", address).
					fixed("let the address start before the application")
			}
		}
	})
}

// replicationAddress returns the name of the group's address at which the standbys reach the primary, or "".
func (in *Input) replicationAddress(g *cluster.ResourceGroup, a *cluster.ApplicationController) string {
	for _, name := range g.ServiceIPs {
		if s := in.Definition.ServiceIP(name); s != nil && slices.Contains([]string{"", s.Address, name}, a.Params["master_ip"]) {
			if a.IsToldItsPrimary() && g.Routes(s) {
				return "" // they use the node's address
			}
			return name
		}
	}
	return ""
}

func checkDatabaseBoot(in *Input, h *hits) {
	in.eachDatabase(func(node string, _ *cluster.ApplicationController, object string, db Database) {
		if db.BootStart != "" {
			h.add(node, object, "%s", db.BootStart).fixed(db.BootFix)
		}
	})
}

func checkDatabaseSettings(in *Input, h *hits) {
	versions := map[string]string{}
	in.eachDatabase(func(node string, a *cluster.ApplicationController, object string, db Database) {
		if first := versions[a.Name]; first == "" {
			versions[a.Name] = db.Version
		} else if db.Version != "" && db.Version != first {
			h.add(node, object, "it is PostgreSQL %s here, and %s on another node", db.Version, first).fixed("use the same major version on all nodes")
		}
		if db.Config == "" {
			return
		}
		s := db.Settings
		listen := cmp.Or(s["listen_addresses"], "localhost")
		for _, c := range []struct {
			wrong      bool
			name, want string
		}{
			{s["wal_level"] == "minimal", "wal_level", "replica"},
			{isOff(s["hot_standby"]), "hot_standby", "on"},
			{slices.Contains([]string{"0", "1"}, s["max_wal_senders"]), "max_wal_senders", "10"},
			{slices.Contains([]string{"localhost", "127.0.0.1"}, listen), "listen_addresses", "'*'"},
		} {
			if c.wrong {
				h.add(node, object, "%s is %s", c.name, cmp.Or(s[c.name], listen)).fixed(db.set(c.name, c.want))
			}
		}
		for _, name := range db.Overridden {
			h.add(node, object, "ALTER SYSTEM or start_opt sets %s, which the cluster must set itself", name).
				fixed("remove it from start_opt, and from postgresql.auto.conf in the data directory")
		}
	})
}

func checkConfirmedWrites(in *Input, h *hits) {
	checkRisks(in, h)
	in.eachDatabase(func(node string, _ *cluster.ApplicationController, object string, db Database) {
		commit := strings.ToLower(db.Settings["synchronous_commit"])
		if isOff(commit) || commit == "local" || commit == "remote_write" {
			h.add(node, object, "synchronous_commit is %s, so a commit does not wait for the standby's disk", commit).fixed(db.set("synchronous_commit", "on"))
		}
		if isOff(db.Settings["fsync"]) {
			h.add(node, object, "fsync is off, so a power cut can lose or damage data on this node").fixed(db.set("fsync", "on"))
		}
	})
}

func checkSenderTimeout(in *Input, h *hits) {
	in.eachDatabase(func(node string, a *cluster.ApplicationController, object string, db Database) {
		text := cmp.Or(db.Settings["wal_sender_timeout"], "60s")
		if _, err := strconv.Atoi(text); err == nil {
			text += "ms"
		}
		limit, err := time.ParseDuration(strings.NewReplacer("min", "m", " ", "").Replace(text))
		if db.Config != "" && a.RepMode() == "sync" && (err != nil || limit == 0 || limit > longSenderTimeout) {
			h.add(node, object, "wal_sender_timeout is %s", text).fixed(db.set("wal_sender_timeout", "3s"))
		}
	})
}

func checkRewind(in *Input, h *hits) {
	in.eachDatabase(func(node string, a *cluster.ApplicationController, object string, db Database) {
		s := db.Settings
		if db.Config == "" || a.CopyMethod != "" {
			return
		}
		if db.Checksums != nil && !*db.Checksums && !isOn(s["wal_log_hints"]) {
			h.add(node, object, "pg_rewind needs data checksums or wal_log_hints, and both are off").fixed(db.set("wal_log_hints", "on"))
		}
		if isOff(s["full_page_writes"]) {
			h.add(node, object, "pg_rewind needs full_page_writes, which is off").fixed(db.set("full_page_writes", "on"))
		}
		kept := strings.TrimLeft(cmp.Or(s["wal_keep_size"], s["wal_keep_segments"]), "0kMGTB ") != ""
		if !kept && cmp.Or(a.Params["replication_slot_name"], a.Params["restore_command"], s["primary_slot_name"]) == "" {
			h.add(node, object, "the primary keeps no WAL for a standby that was away").fixed(db.set("wal_keep_size", "1GB"))
		}
	})
	in.eachPromotable(func(_ *cluster.ResourceGroup, a *cluster.ApplicationController, object string) {
		if user := a.Params["repuser"]; user != "" && user != cmp.Or(a.Params["pgdba"], "postgres") && a.CopyMethod == "" {
			h.add("", object, "pg_rewind connects to the database postgres as %s, who may lack the rights", user).as(api.SeverityInfo).
				fixed("allow that in pg_hba.conf, and grant pg_checkpoint and the functions that the manual of pg_rewind lists")
		}
	})
}

func checkDatabaseVersion(in *Input, h *hits) {
	in.eachDatabase(func(node string, _ *cluster.ApplicationController, object string, db Database) {
		if version, _ := strconv.Atoi(db.Version); version > newestDatabase {
			h.add(node, object, "it is PostgreSQL %d, and the newest tested version is %d", version, newestDatabase)
		}
	})
}

func checkOverruled(in *Input, h *hits) {
	in.eachDatabase(func(node string, _ *cluster.ApplicationController, object string, db Database) {
		if len(db.Overruled) > 0 {
			h.add(node, object, "the cluster starts the server with its own %s", strings.Join(db.Overruled, ", "))
		}
	})
}

func checkUnlogged(in *Input, h *hits) {
	in.eachDatabase(func(node string, _ *cluster.ApplicationController, object string, db Database) {
		if db.Unlogged {
			h.add(node, object, "it has rows in unlogged tables")
		}
	})
}

// set says where to change a setting so that nothing overrides it.
func (db Database) set(name, value string) string {
	source, configured := db.Sources[name]
	switch {
	case configured && source == "":
		return fmt.Sprintf("set %s = %s in the application's start options", name, value)
	case path.Base(source) == "postgresql.auto.conf":
		return fmt.Sprintf("run on that node: ALTER SYSTEM SET %s = '%s'", name, strings.Trim(value, "'"))
	}
	return fmt.Sprintf("set %s = %s in %s", name, value, cmp.Or(source, db.Config))
}

func isOn(value string) bool {
	return slices.Contains([]string{"on", "true", "yes", "1", "t", "y", "ja"}, strings.ToLower(value))
}

func isOff(value string) bool {
	return slices.Contains([]string{"off", "false", "no", "0", "f", "n"}, strings.ToLower(value))
}
