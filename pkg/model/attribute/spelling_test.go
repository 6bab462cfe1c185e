package attribute

import (
	"reflect"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Every key of the cluster file has an attribute, so that a message about the one can always name the other.
func TestEveryClusterFileKeyHasAttribute(t *testing.T) {
	without := map[string]bool{ // written by the cluster itself, or found another way
		"repository.lost": true, "cluster.timings": true,
	}
	keys := func(class string, of reflect.Type) {
		c, err := FindClass(class)
		if err != nil {
			t.Fatal(err)
		}
		for field := range of.Fields() {
			key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			if a := c.Spelled(key); a == nil && !without[class+"."+key] {
				t.Errorf("%s: the key %s has no attribute", class, key)
			}
		}
	}
	d := reflect.TypeFor[cluster.Definition]()
	for _, c := range Classes() {
		for field := range d.Fields() {
			if key, _, _ := strings.Cut(field.Tag.Get("json"), ","); key != "" && key == cluster.ListOf(c.Name) && c.Name != "dependency" {
				keys(c.Name, field.Type.Elem())
			}
		}
	}
	keys("cluster", reflect.TypeFor[cluster.Settings]())
	group, _ := FindClass("rg")
	for key, want := range map[string]string{"service_ips": "SERVICE_LABEL", "applications": "APPLICATIONS", "START_SCRIPT": "", "fs_before_ip": "FS_BEFORE_IPADDR"} {
		got := ""
		if a := group.Spelled(key); a != nil {
			got = a.Name
		}
		if got != want {
			t.Errorf("%s is %q, not %q", key, got, want)
		}
	}
}
