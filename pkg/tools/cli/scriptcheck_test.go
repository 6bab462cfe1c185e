package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/tools/cli/scriptcheck"
)

// Lines with "# !" would not work, and those with "# ?" cannot be judged.
var powerHAScripts = map[string]string{
	"plain.sh": `#!/bin/ksh
touch RAN
/usr/es/sbin/cluster/utilities/clmgr add resource_group $name NODES=a,b VOLUME_GROUP=$vg
/usr/es/sbin/cluster/utilities/cldare -rt
# odmget HACMPnode
state=$(lssrc -ls clstrmgrES | grep state) # !
lssrc -s sshd
if lslpp -l cluster.es.server.rte; then :; fi # !
clmgr add tape t1 # !
clmgr modify resource_group rg1 STARTUP=never # !
/usr/es/sbin/cluster/utilities/cllsnw -c
/usr/es/sbin/cluster/utilities/cllsvgdata # !
clmgr $action rg1 # ?
clRGmove -g rg1 -n b -m
clRGmove -g rg1 -n b -s true # !
clmgr -cSa STATE query resource_group rg1
clmgr -cSa STATE,COLOUR query resource_group rg1 # !
chcluster -m +b # !
`,
	"tasks.yml": `- name: odmget HACMPcluster is only a name here
  ansible.builtin.shell: clmgr query resource_group {{ item }}
- name: the second
  shell: odmget HACMPcluster # !
- name: the third
  ansible.builtin.shell: |
    clRGinfo -s
    lssrc -ls clstrmgrES # !
`,
}

func TestVerifyScript(t *testing.T) {
	for name, text := range powerHAScripts {
		for _, saved := range []string{text, "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n")} {
			l, dir := newLab(t), t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, name), []byte(strings.Replace(saved, "RAN", dir+"/ran", 1)), 0o600); err != nil {
				t.Fatal(err)
			}
			got := l.run("-o", "json", "verify", "script", dir)
			var report scriptcheck.Report
			if err := json.Unmarshal([]byte(got.out), &report); err != nil || got.status != 1 {
				t.Fatalf("%s: %v: %+v", name, err, got)
			}
			for i, line := range strings.Split(text, "\n") {
				at := slices.IndexFunc(report.Findings, func(f scriptcheck.Finding) bool { return f.Line == i+1 })
				if fails, open := strings.HasSuffix(line, "# !"), strings.HasSuffix(line, "# ?"); (at >= 0) != (fails || open) ||
					at >= 0 && report.Findings[at].Unchecked != open {
					t.Errorf("%s: %s: %+v", name, line, report.Findings)
				}
			}
			if _, err := os.Stat(dir + "/ran"); err == nil {
				t.Error("the script has run")
			}
		}
	}
}

func TestVerifyScriptFailsForAFileThatItDoesNotRead(t *testing.T) {
	l := newLab(t)
	long := l.file("long.sh", strings.Repeat("true\n", 1<<18)+"odmget HACMPnode\n")
	for _, path := range []string{long, filepath.Dir(long)} {
		if got := l.run("verify", "script", path); got.status != 1 || !strings.Contains(got.out, "longer than 1 MiB") {
			t.Errorf("%s: %+v", path, got)
		}
	}
}
