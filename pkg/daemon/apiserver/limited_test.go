package apiserver_test

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
)

// The client lena may operate only the group shop.

func TestLimitedCallerGetsNoMoreCallsThanAViewer(t *testing.T) {
	d := startDoor(t)
	lena, vera := d.ca.issue("holdfast-client://u/lena"), d.ca.issue("holdfast-client://u/vera")
	own := []*api.Call{api.CallRequest.Call, api.CallPreview.Call, api.CallReload.Call}
	for _, c := range api.Calls() {
		got, text := d.call(&lena, c.Method, c.Path, "{}")
		viewer, _ := d.call(&vera, c.Method, c.Path, "{}")
		switch {
		case slices.Contains(own, c):
		case got != viewer, !api.RoleView.Allows(c.Role) && c.Role != api.RoleNone && got != http.StatusForbidden:
			t.Errorf("%v: %d %s; a viewer gets %d", c, got, text, viewer)
		}
	}
	for body, want := range map[string]int{`["shop"]`: http.StatusOK, `["db"]`: http.StatusForbidden, `["shop","db"]`: http.StatusForbidden} {
		if got, text := d.call(&lena, "POST", api.CallReload.Path, `{"groups":`+body+`}`); got != want {
			t.Errorf("reload %s: %d %s", body, got, text)
		}
	}
}

// allOps reads the source, so that a new operation is tried too.
func allOps(t *testing.T) (ops []string) {
	t.Helper()
	files, _ := filepath.Glob("../../api/*.go")
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`(?m)^\s+Op\w+ +Op = "(.*?)"`).FindAllSubmatch(text, -1) {
			ops = append(ops, string(m[1]))
		}
	}
	return ops
}

func TestLimitedCallerOperatesOnlyItsGroup(t *testing.T) {
	d := startDoor(t)
	lena := d.ca.issue("holdfast-client://u/lena")
	var accepted []string
	for _, op := range allOps(t) {
		for _, rest := range []string{`"groups":["shop"]`, `"groups":["db"]`, `"groups":["shop","db"]`, `"groups":["shop"],"force":true`, `"nodes":["n1"]`} {
			status, _ := d.call(&lena, "POST", api.PathRequests, `{"id":"`+client.NewID()+`","op":"`+op+`","node":"n1",`+rest+`}`)
			if status == http.StatusOK {
				accepted = append(accepted, op+strings.TrimPrefix(rest, `"groups":["shop"]`))
			}
		}
	}
	want := strings.Fields("clear manage move offline online restart resume suspend unmanage unset-priority")
	if slices.Sort(accepted); !slices.Equal(accepted, want) {
		t.Errorf("accepted: %v\nwant: %v", accepted, want)
	}
	if len(d.seen) != len(want) || d.seen[0].Groups != "shop" {
		t.Errorf("the cluster has seen %+v", d.seen)
	}
}
