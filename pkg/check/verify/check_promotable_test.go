package verify_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A databaseFault changes a healthy promotable application, its group, or n2's view of it.
type databaseFault func(a *cluster.ApplicationController, g *cluster.ResourceGroup, db *verify.Database)

func withDatabase(in *verify.Input, fault databaseFault) {
	d, no := in.Definition, false
	d.ApplicationControllers = append(d.ApplicationControllers, cluster.ApplicationController{Name: "pg", Agent: cluster.AgentPgsql, Promotable: true,
		Params: map[string]string{"pgdata": "/pg"}})
	g := &d.ResourceGroups[0]
	g.Applications = append(g.Applications, "pg")
	db := verify.Database{Version: "15", Config: "/pg/postgresql.conf", Checksums: &no,
		Settings: map[string]string{"listen_addresses": "*", "wal_log_hints": "on", "wal_keep_size": "1GB", "wal_sender_timeout": "3s"}}
	in.Nodes["n1"].Databases = map[string]verify.Database{"pg": db}
	in.Nodes["n3"].Databases = map[string]verify.Database{"pg": {}} // it has no copy yet
	db.Settings = maps.Clone(db.Settings)
	fault(d.ApplicationController("pg"), g, &db)
	in.Nodes["n2"].Databases = map[string]verify.Database{"pg": db}
}

func setting(name, value string) databaseFault {
	return func(_ *cluster.ApplicationController, _ *cluster.ResourceGroup, db *verify.Database) {
		db.Settings[name] = value
	}
}

func parameter(name, value string) databaseFault {
	return func(a *cluster.ApplicationController, _ *cluster.ResourceGroup, _ *verify.Database) {
		a.Params[name] = value
	}
}

var databaseFaults = []struct {
	check, node, says string
	fault             databaseFault
}{
	{"", "", "", setting("wal_sender_timeout", "5000")},
	{"V1220", "", "copy_method", func(a *cluster.ApplicationController, _ *cluster.ResourceGroup, _ *verify.Database) {
		a.CopyMethod = "none"
	}},
	{"V1220", "", "restart_on_promote", parameter("restart_on_promote", "true")},
	{"", "", "", func(_ *cluster.ApplicationController, g *cluster.ResourceGroup, _ *verify.Database) {
		g.ServiceIPs = nil // the standbys follow the node's address
	}},
	{"V1220", "", "does not come before", func(_ *cluster.ApplicationController, g *cluster.ResourceGroup, _ *verify.Database) {
		g.After = map[string][]string{"app_svc": {"pg"}}
	}},
	{"V1221", "n2", "at boot", func(_ *cluster.ApplicationController, _ *cluster.ResourceGroup, db *verify.Database) {
		db.BootStart = "it starts at boot"
	}},
	{"V1222", "n2", "localhost", setting("listen_addresses", "")},
	{"V1222", "n2", "minimal", setting("wal_level", "minimal")},
	{"V1222", "n2", "PostgreSQL 16", func(_ *cluster.ApplicationController, _ *cluster.ResourceGroup, db *verify.Database) {
		db.Version = "16"
	}},
	{"V1223", "", "asynchronously", parameter("rep_mode", "async")},
	{"V1223", "", "asynchronously", func(a *cluster.ApplicationController, _ *cluster.ResourceGroup, _ *verify.Database) {
		a.Agent = cluster.AgentPgsqlms
	}},
	{"V1223", "n2", "local", setting("synchronous_commit", "local")},
	{"V1228", "n2", "unlogged", func(_ *cluster.ApplicationController, _ *cluster.ResourceGroup, db *verify.Database) {
		db.Unlogged = true
	}},
	{"V1223", "n2", "fsync", setting("fsync", "off")},
	{"V1224", "n2", "60s", setting("wal_sender_timeout", "")},
	{"V1224", "n2", "0ms", setting("wal_sender_timeout", "0")},
	{"V1224", "n2", "1min", setting("wal_sender_timeout", "1min")},
	{"V1225", "n2", "wal_log_hints", setting("wal_log_hints", "off")},
	{"V1225", "n2", "keeps no WAL", setting("wal_keep_size", "0MB")},
	{"V1226", "n2", "PostgreSQL 19", func(_ *cluster.ApplicationController, _ *cluster.ResourceGroup, db *verify.Database) {
		db.Version = "19"
	}},
	{"V1227", "n2", "recovery_target_time", func(_ *cluster.ApplicationController, _ *cluster.ResourceGroup, db *verify.Database) {
		db.Overruled = []string{"recovery_target_time"}
	}},
}

func init() {
	for _, c := range databaseFaults[1:] {
		plants[c.check] = plant{c.node, func(in *verify.Input, _ *cluster.Definition, _ *verify.Facts) { withDatabase(in, c.fault) }}
	}
}

func TestFaultsOfPromotableApplications(t *testing.T) {
	for _, c := range databaseFaults {
		in := healthy()
		withDatabase(in, c.fault)
		in.Only = func(id string) bool { return strings.HasPrefix(id, "V122") }
		findings := verify.Run(in).Findings
		found := c.check == "" && len(findings) == 0
		for _, f := range findings {
			found = found || f.Check == c.check && f.Node == c.node && strings.Contains(f.Saw, c.says)
		}
		if !found {
			t.Errorf("want %q on %q about %q, got %+v", c.check, c.node, c.says, findings)
		}
	}
}

func TestAdviceNamesWhereASettingComesFrom(t *testing.T) {
	for source, want := range map[string]string{"/etc/conf.d/a.conf": "set fsync = on in /etc/conf.d/a.conf", "": "start options",
		"/data/postgresql.auto.conf": "ALTER SYSTEM SET fsync = 'on'"} {
		in := healthy()
		withDatabase(in, func(_ *cluster.ApplicationController, _ *cluster.ResourceGroup, db *verify.Database) {
			db.Settings["fsync"], db.Sources = "off", map[string]string{"fsync": source}
		})
		in.Only = func(id string) bool { return id == "V1223" }
		if findings := verify.Run(in).Findings; len(findings) != 1 || !strings.Contains(findings[0].Fix, want) {
			t.Errorf("from %q: %+v", source, findings)
		}
	}
}
