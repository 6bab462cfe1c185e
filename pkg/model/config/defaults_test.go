package config

import (
	"fmt"
	"testing"
)

func TestWhatASilentTextMeans(t *testing.T) {
	const text = `name: c
nodes: [{name: a, addresses: {n: 10.0.0.1/24}}]
networks: [n]
application_monitors: [{name: m, type: process}]
resource_groups: [{name: g, nodes: [a]}]
`
	const ours, powerHA = "OFAN NFB auto fallover", "OHN FBHPN error notify"
	for name, c := range map[string]struct {
		text   string
		stored bool
		want   string
	}{
		"a file":                         {text, false, ours},
		"a file in PowerHA's dialect":    {text + "settings: {dialect: powerha}\n", false, powerHA},
		"a snapshot of the last release": {snapshotMark + "\n" + text, false, powerHA},
		"an answer of the last release":  {text, true, powerHA},
	} {
		d, err := DecodeStored(name, []byte(c.text))
		if !c.stored {
			d, err = DecodeCluster(name, []byte(c.text))
		}
		if err != nil {
			t.Fatal(err)
		}
		g := d.Group("g")
		if got := fmt.Sprint(g.Startup, " ", g.Fallback, " ", g.OnReleaseFailure, " ", d.ApplicationMonitor("m").FailureAction); got != c.want {
			t.Errorf("%s: got %s", name, got)
		}
		written, err := EncodeCluster(d)
		if again, unread := DecodeStored(name, written); err != nil || unread != nil || !again.Equal(d) {
			t.Errorf("%s changes when it is written and read: %v, %v\n%s", name, err, unread, written)
		}
	}
}
