package executor

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
)

func TestProcessIsKnownByItsCommandInAScript(t *testing.T) {
	for _, c := range []struct {
		script, process string
		want            bool
	}{
		{"nohup /opt/worker --threads 8 >/dev/null &", "/bin/bash /opt/worker --threads 8", true},
		{"cd /opt; setsid ./worker &", "./worker", true},
		{"P=11211; memcached -d -p $P", "/usr/bin/memcached -d -p 11211", true},
		{"/opt/java/bin/java $OPTS -jar /opt/shop.jar", "/opt/java/bin/java -Xmx1g -server -jar /opt/shop.jar", true},
		{"memcached -d -p 11211", "memcached -d -p 11212", false},
		{"/opt/a/worker &", "/opt/b/worker", false},
		{"/opt/worker &", "/opt/worker --other", false},
		{"java $OPTS -jar /opt/shop.jar", "java -jar /opt/mail.jar", false},
		{`python3 "$APP" run`, "python3 /opt/other.py run", false},
		{"pidof cron", "cron", false},
		{"tail -f /var/log/shop &", "tail -f /var/log/shop", false},
		{"/opt/worker &", "vi /opt/worker", false},
	} {
		calls, _ := shellscript.Calls([]byte(c.script))
		p, got := listed{line: strings.ReplaceAll(c.process, " ", "\x00") + "\x00"}, false
		for _, call := range calls {
			got = got || p.isRunBy(call)
		}
		if got != c.want {
			t.Errorf("%q in %q: got %t", c.process, c.script, got)
		}
	}
}
