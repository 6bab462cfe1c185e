package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestURLInFileAndDiff(t *testing.T) {
	with := func(password string) *cluster.Definition {
		t.Helper()
		d, err := DecodeCluster("test", []byte("name: c\nnodes: [{name: n1}]\n"+
			"conditions: [{name: up, url: 'http://u:"+password+"@[::1]:81/'}]\n"+
			"application_monitors: [{name: m, type: port, port: 80, host: '::1'}]\n"))
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	text, err := EncodeCluster(with("s3cret"))
	if err != nil {
		t.Fatal(err)
	}
	if again, err := DecodeCluster("test", text); err != nil || !again.Equal(with("s3cret")) {
		t.Errorf("%v, after reading\n%s", err, text)
	}
	got := fmt.Sprint(Diff(with("s3cret"), with("s3cret2")), Diff(nil, with("s3cret")))
	if !strings.Contains(got, "(another secret)") || strings.Contains(got, "s3cret") {
		t.Errorf("the differences are %s", got)
	}
}

func TestDiffShowsNoSecret(t *testing.T) {
	with := func(password string) *cluster.Definition {
		t.Helper()
		d, err := DecodeCluster("test", []byte(strings.ReplaceAll(`name: c
nodes: [n1]
application_controllers: [{name: a, start_script: /s, start_args: [--password=PW], stop_script: /t, stop_args: [-pPW]}]
conditions: [{name: up, script: /c, args: [--token, PW]}]
file_systems: [{name: f, device: /dev/sdb, mount_point: /f, type: xfs, options: "password=PW"}]
methods: [{name: m, type: notify, contacts: ["https://hooks.slack.com/services/T0/B0/PW"]}]
`, "PW", password)))
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	changed := Diff(with("S3cret1"), with("S3cret2"))
	if got := fmt.Sprint(changed, Diff(nil, with("S3cret1"))); strings.Contains(got, "S3cret") || strings.Count(got, "(another secret)") != 5 {
		t.Errorf("the differences are %s", got)
	}
}
