package cli

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestPortAndURLWatchAnApplication(t *testing.T) {
	l := newLab(t)
	out := l.succeeds(t, "add resource_group front ADDRESS=10.1.1.100 AGENT=systemd:nginx CONFIG=/etc/site/ "+
		"PORT=80,[::1]:443 URL=http://u:s3cret@10.1.1.100/health")
	for _, want := range []string{"front_port: restarts the application unless port 80 answers",
		"port 443 of ::1", "u:***@"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is not in %s", want, out)
		}
	}
	d := l.def()
	a, m := d.ApplicationController("front_app"), d.ApplicationMonitor("front_port")
	if !slices.Equal(a.Monitors, []string{"front_port", "front_port2", "front_url"}) || m.FailureAction != "fallover" ||
		m.MonitorInterval != 10*time.Second || len(d.Group("front").Conditions) > 0 || a.Config[0] != "/etc/site" {
		t.Errorf("%+v %+v", a, m)
	}

	out += l.succeeds(t, "query application_monitor front_url")
	out += l.succeeds(t, "modify application_monitor front_url URL=http://u:***@10.1.1.100/ready")
	if url := l.def().ApplicationMonitor("front_url").URL; url != "http://u:s3cret@10.1.1.100/ready" {
		t.Errorf("the edited URL is %s", url)
	}
	for _, line := range []string{"modify application_monitor front_url", "modify resource_group front"} {
		out += l.run(append(strings.Fields(line), "URL=htp://u:s3cret@h/")...).errors
	}
	if strings.Contains(out, "s3cret") {
		t.Errorf("the password is shown: %s", out)
	}

	l.succeeds(t, "modify application_monitor front_port MONITORINTERVAL=30 HOST=localhost")
	l.succeeds(t, "modify resource_group front PORT=8080 URL=none")
	d = l.def()
	if m := d.ApplicationMonitor("front_port"); m.Port != 8080 || m.Host != "" || m.MonitorInterval != 30*time.Second ||
		len(d.ApplicationController("front_app").Monitors) != 1 || d.ApplicationMonitor("front_url") != nil {
		t.Errorf("%+v", d.ApplicationMonitors)
	}
	l.succeeds(t, "add application_monitor more TYPE=URL URL=https://localhost/ APPLICATIONS=front_app")
}

func TestPortAndURLAreConditionsWithoutAnApplication(t *testing.T) {
	l := newLab(t)
	out := l.succeeds(t, "add resource_group front ADDRESS=10.1.1.100 CHECK=haproxy PORT=80")
	if !strings.Contains(out, "front_port: needs a node where port 80 answers") {
		t.Error(out)
	}
	l.succeeds(t, "modify resource_group front CHECK=nginx URL=http://10.1.1.100/health")
	if got := l.def().Group("front").Conditions; !slices.Equal(got, []string{"front_check", "front_port", "front_url"}) {
		t.Errorf("the conditions are %q", got)
	}
	l.succeeds(t, "add condition db PORT=db.example:5432")
	if c := l.def().Condition("db"); c.Host != "db.example" || c.Port != 5432 {
		t.Errorf("%+v", c)
	}

	const add = "add resource_group back ADDRESS=10.1.1.101 "
	for line, want := range map[string]string{
		add + "PORT=":                                      "PORT is empty",
		add + "PORT=http":                                  "1 to 65535",
		add + "PORT=80,80":                                 "named twice",
		add + "PORT=http://localhost/":                     "use URL=",
		add + "URL=localhost/health":                       "must begin with http://",
		add + "URL=http://node1/":                          "is node node1",
		add + "URL=http://u:***@localhost/":                "there is none",
		add + "CONFIG=/etc/x":                              "needs an application",
		"add resource_group back PORT=80":                  "needs one of",
		"modify resource_group front PORT=":                "PORT=none",
		"modify resource_group front PORT=1 FALLBACK=NFB":  "command of its own",
		"modify condition front_port URL=http://localhost": "cannot be in one condition",
	} {
		l.refuses(t, line, want)
	}
}

func TestRefusalOfAnotherSubnetNamesItsRemedy(t *testing.T) {
	for _, address := range []string{"2001:db8:1::100", "198.51.100.7/24"} {
		l := newLab(t)
		add := "add resource_group far CHECK=haproxy ADDRESS=" + address
		l.refuses(t, add, "add NETWORK=net1, and its prefix length")
		l.succeeds(t, add+" NETWORK=net1")
	}
}
