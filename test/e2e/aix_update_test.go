//go:build linux

package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// Real daemons check an lpp_source, start the installer, and report why it failed. Scripts stand in for the install
// commands. The tests of pkg/daemon/feature/update use the emulated commands and disks.
func TestAIXUpdateFromDirectory(t *testing.T) {
	t.Parallel()
	long(t)
	w := beginAIX(t, setup{networks: 2, fence: true})
	script := func(name, text string) {
		w.must("node1", "sh", "-ec", `printf '#!/bin/sh\n%s\n' "$2" >"$1"; chmod 755 "$1"`, "sh",
			"/shared/aix/bin/"+name, text)
	}
	script("emgr", "[ ! -e /shared/slow ] || sleep 7") // longer than other requests may take
	script("install_all_updates", "echo install_all_updates: Result = SUCCESS")
	script("lppchk", "echo bos.rte is missing; exit 1")
	w.refused("node1", 1, []string{"not a NIM client"}, "update", "cluster", "LPP_SOURCE=lpp1")

	w.must("node1", "touch", "/shared/slow")
	w.refused(w.other(w.leader()), 1, []string{"bos.rte is missing", "without a copy of rootvg", "smit reject"},
		"update", "cluster", "LPP_SOURCE=/shared/aix", "DISK=none", "SOAK=1")

	script("lppchk", "")
	w.clmgr("node1", "--no-wait", "start", "update")
	w.clmgr("node1", "stop", "update")
	leader := w.leader()
	w.await("the first node is updated", func() string {
		if u, err := w.clients[leader].Update(w.ctx()); err != nil || u.State != "stopped" {
			return fmt.Sprintf("%+v, %v", u, err)
		}
		return ""
	})
	if out := w.clmgr(leader, "query", "update"); strings.Count(out, "DONE") != 1 {
		t.Error(out)
	}
}
