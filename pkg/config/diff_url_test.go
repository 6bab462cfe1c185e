package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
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
