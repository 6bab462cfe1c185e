package shipped

import (
	"os"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/check/drift/assistant"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

func TestAnswerCountsOnlyForFilesThatTheServerSees(t *testing.T) {
	const machine = "1 0 8:1 / / rw - ext4 a rw\n2 1 0:20 / /run rw - tmpfs t rw\n3 1 0:5 / /dev rw - devtmpfs d rw\n"
	const hardening = machine + "4 1 8:1 /usr /usr ro - ext4 a rw\n5 3 0:50 / /dev ro - tmpfs t rw\n" +
		"6 1 8:1 /var/tmp/systemd-private-1/tmp /var/tmp rw - ext4 a rw\n7 1 0:20 /systemd/inaccessible/dir /home ro - tmpfs t rw\n" +
		"8 1 0:20 /systemd/journal/dev-log /var/lib/jail/dev/log ro - tmpfs t rw\n9 2 0:51 / /run/credentials/web.service ro - ramfs r rw\n"
	for _, c := range []struct{ mounts, config, complaint, place string }{
		{mounts: machine, complaint: `open() "/var/tmp/x" failed`},
		{mounts: hardening, config: "tmpdir /var/tmp\n# include /var/tmp/x\ninclude /usr/x;", complaint: "unknown word in /etc/a.conf:1"},
		{mounts: hardening, complaint: `open() "/var/tmp/x" failed`, place: "/var/tmp"},
		{mounts: hardening, complaint: "cannot load '/run/credentials/web.service/key'", place: "/run/credentials/web.service"},
		{mounts: hardening, config: "include /var/tmp/*.conf;", complaint: "no upstream", place: "/var/tmp"},
		{mounts: hardening + "10 1 8:1 /srv/site /mnt/site ro - ext4 a rw\n", complaint: "no upstream", place: "/mnt/site"},
		{mounts: machine + "10 1 8:1 /srv/site /home/site ro - ext4 a rw\n", complaint: "no upstream", place: "/home/site"},
		{mounts: machine + "10 1 0:60 / /etc/web ro - tmpfs t rw\n", complaint: "no upstream", place: "/etc/web"},
	} {
		file := t.TempDir() + "/a.conf"
		ours, _ := mtab.Parse(machine)
		theirs, err := mtab.Parse(c.mounts)
		if err != nil || os.WriteFile(file, []byte(c.config), 0o600) != nil {
			t.Fatal("no table or no file: ", err)
		}
		var out strings.Builder
		r := &run{out: &out, Question: drift.Settings, Files: []string{file}}
		status := r.answerIfAlike(func(r *run) { r.warn(problem.StartInDoubt, "refused", "it", c.complaint) }, mountTables{ours, theirs})
		report := assistant.Answer{Status: status, Output: out.String()}.Report(nil)
		if (len(report.Advice) == 1) != (c.place == "") || c.place != "" && !strings.Contains(report.Unknown, " in "+c.place+" ") {
			t.Errorf("%s, %q: %+v", c.complaint, c.config, report)
		}
	}
}

// The machine lacked a file that the server had by a bind mount, and the cluster warned that it would not start again.
func TestNginxWithMountsOfItsOwn(t *testing.T) {
	s := newServer(t, "/usr/sbin/nginx")
	s.asRoot()
	s.sh(`mkdir site seen; echo 'events {}' >site/x.inc; echo "pid $DIR/pid; include $DIR/seen/x.inc;" >nginx.conf
		cd data; unshare -m sh -ec "mount --bind $DIR/site $DIR/seen; nginx -c $DIR/nginx.conf -e $DIR/log"`)
	if got := s.ask(drift.Settings); got != "unknown: the server sees other files in /seen than this machine does\n"+quiet {
		t.Error(got)
	}
}
