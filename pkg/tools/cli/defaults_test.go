package cli

import (
	"slices"
	"strings"
	"testing"
)

// types runs a command that must succeed, or must be refused with these words.
func (l *lab) types(t *testing.T, line, refusal string) {
	t.Helper()
	if got := l.run(strings.Fields(line)...); (got.status == 0) != (refusal == "") || !strings.Contains(got.errors, refusal) {
		t.Fatalf("%s: %d %q", line, got.status, got.errors)
	}
}

func TestEveryFormOfAnExportKeepsLocksAndNamesClients(t *testing.T) {
	for form, lines := range map[string][]string{
		"short": {"add rg files ADDRESS=10.1.1.102 DEVICE=/dev/files MOUNT_POINT=/srv EXPORT=/srv/home CLIENTS=10.1.1.0/24"},
		"long": {"add rg files ADDRESS=10.1.1.102 DEVICE=/dev/files MOUNT_POINT=/srv", "add nfs_export home DIRECTORY=/srv/home CLIENTS=10.1.1.0/24",
			"modify rg files NFS_EXPORT=home"},
		"PowerHA's": {"add rg files ADDRESS=10.1.1.102 DEVICE=/dev/files MOUNT_POINT=/srv", "modify rg files EXPORT_FILESYSTEM=/srv/home"},
	} {
		t.Run(form, func(t *testing.T) {
			l := newLab(t)
			state := func(after, want string) {
				t.Helper()
				if d := l.def(); d.NFSStateText(d.Group("files")) != want {
					t.Errorf("after %s, NFS_STATE is %q", after, d.NFSStateText(d.Group("files")))
				}
			}
			for _, line := range lines {
				l.types(t, line, "")
			}
			state("the export", "/srv/.nfs_state")
			if clients := l.def().NFSExports[0].Clients; len(clients) == 0 || slices.Contains(clients, "*") {
				t.Errorf("the export admits %q", clients)
			}
			l.types(t, "-f delete application_controller files_nfs_state", "NFS_STATE=none")
			l.types(t, "modify rg files NFS_STATE=state", "absolute path")
			for _, step := range [][2]string{{"APPLICATIONS=", "/srv/.nfs_state"}, {"NFS_STATE=none", "none"}, {"PRIORITY=3", "none"},
				{"NFS_STATE=/srv/memory", "/srv/memory"}, {"NFS_EXPORT=", ""}} {
				l.types(t, "modify rg files "+step[0], "")
				state(step[0], step[1])
			}
		})
	}
}

func TestExportWithoutClientsIsRefused(t *testing.T) {
	l := newLab(t)
	l.types(t, "add rg files DEVICE=/dev/files MOUNT_POINT=/srv EXPORT=/srv/home", "CLIENTS is missing")
	l.types(t, "add nfs_export home DIRECTORY=/srv/home", "CLIENTS is required")
	l.types(t, "add nfs_export home DIRECTORY=/srv/home CLIENTS=*", "")
	l.types(t, "modify nfs_export home CLIENTS=", "CLIENTS cannot be empty")
}

func TestCommandsGiveADatabaseTheSafeDefaults(t *testing.T) {
	l := newLab(t)
	l.types(t, "add rg db AGENT=ocf:heartbeat:pgsqlms PROMOTABLE=true PARAMS=pgdata:/pg", "")
	nodes := l.def().Group("db").Nodes
	for _, line := range []string{"modify application_controller db_app PARAMS=pgdata:/pg", "add site north NODES=" + nodes[0],
		"add site south NODES=" + strings.Join(nodes[1:], ",")} {
		l.types(t, line, "")
	}
	if d := l.def(); d.ApplicationController("db_app").RepMode() != "sync" || d.Group("db").WritesReach != "other_site" {
		t.Errorf("%+v %+v", d.ApplicationController("db_app"), d.Group("db"))
	}
	const async = "modify application_controller db_app PARAMS+=rep_mode:async"
	l.types(t, async, "clmgr modify resource_group db WRITES_REACH=any")
	l.types(t, "modify resource_group db WRITES_REACH=any", "")
	l.types(t, async, "")
}
