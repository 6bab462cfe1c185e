package footprint

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

// The program that a start script runs was missing on the standby, and nothing noticed that before the takeover.
func TestMissingProgramOfScriptIsFound(t *testing.T) {
	const start = `#!/opt/shells/ksh
export APP=/var/lib/shop
BIN="$APP/bin"
# /var/lib/shop/bin/retired
[ -x /var/lib/shop/bin/hook ] && /var/lib/shop/bin/hook
echo '#!/bin/sh' >$BIN/made; $BIN/made; cat /var/lib/shop/table /tmp/helper $OTHER/var/lib/shop/bin/other
nohup "${BIN}"/ordersd >>/var/lib/shop/log 2>&1 &
su - shop -c "/home/shop/up.ksh now"
`
	for path, needed := range map[string]bool{"/opt/shells/ksh": true, "/var/lib/shop/bin/ordersd": true, "/home/shop/up.ksh": true,
		"/home/shop/listener": true, "/opt/shop/worker": true, "/var/lib/shop/bin/retired": false, "/var/lib/shop/bin/hook": false,
		"/var/lib/shop/bin/made": false, "/var/lib/shop/table": false, "/tmp/helper": false, "/var/lib/shop/bin/other": false} {
		holder, standby := twoNodes(t)
		for _, n := range []*node{holder, standby} {
			n.write("/opt/start", start)
			n.write("/home/shop/up.ksh", "/home/shop/listener &\n")
			n.write("/var/lib/shop/table", "rows")
			for _, program := range []string{"/opt/shells/ksh", "/home/shop/listener", "/opt/shop/worker", "/tmp/helper"} {
				n.write(program, "\x01\xf7\x00\x04")
			}
			for _, script := range []string{"ordersd", "retired", "hook", "made", "other"} {
				n.write("/var/lib/shop/bin/"+script, "#!/usr/bin/perl\n")
			}
			n.sh("chmod -R 755 opt home tmp var/lib")
		}
		g := drift.Group{Applications: []drift.Application{{Scripts: []string{"/opt/start"}, Commands: []string{"/opt/shop/worker", "-n"}}}}
		standby.sh("rm ." + path)
		found := standby.compare(holder, g)
		if needed && (len(found) != 1 || found[0].String() != path+" is missing" || found[0].Weight != drift.Likely) || !needed && len(found) > 0 {
			t.Errorf("without %s: %v", path, found)
		}
	}
}

// The profile that a start script reads was outdated on the standby, and only its existence was compared.
func TestProfileOfScriptIsCompared(t *testing.T) {
	const start = `#!/bin/ksh
. /etc/profile; . /home/shop/.profile; . /usr/lib/init-functions
APP=/var/lib/shop
. /etc/orders.env
[ -f $APP/site ] && source "$APP/site"
if true; then . $(dirname "$0")/../common; fi
su - shop -c ". /home/shop/.env; run"
echo A=$$ >$APP/made; . $APP/made
find . /var/lib/shop/table
`
	for path, counts := range map[string]bool{"/etc/orders.env": true, "/var/lib/shop/site": true, "/opt/common": true, "/home/shop/.env": true,
		"/opt/deeper": true, "/etc/profile": false, "/home/shop/.profile": false, "/usr/lib/init-functions": false,
		"/var/lib/shop/made": false, "/var/lib/shop/table": false} {
		holder, standby := twoNodes(t)
		for _, n := range []*node{holder, standby} {
			n.write("/opt/ha/start", start)
			n.write("/etc/orders.env", ". /opt/deeper\n")
		}
		holder.write(path, "HOME=/app\n")
		standby.write(path, "HOME=/app_old\n")
		if got := standby.faults(holder, scripted); counts && got != path+" differs from the one on node1" || !counts && got != "" {
			t.Errorf("%s: %q", path, got)
		}
	}
}
