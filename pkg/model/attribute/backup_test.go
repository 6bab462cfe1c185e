package attribute

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestBackupAttributes(t *testing.T) {
	d := &cluster.Definition{Name: "c", Nodes: []cluster.Node{{Name: "n1"}}}
	c, err := FindClass("backup")
	if err != nil {
		t.Fatal(err)
	}
	// A path creates a store the first time it is used.
	for _, name := range []string{"system", "second"} {
		if err := c.Add(d, name, []Assignment{{Attribute: "STORE", Value: "/mnt/backup"}, {Attribute: "RETRY", Value: "0"}}); err != nil {
			t.Fatal(err)
		}
	}
	if b := d.Backup("second"); len(d.Stores) != 1 || d.Stores[0].Directory != "/mnt/backup" || b.Store != "backup" || b.Rules().Retry != 0 || len(d.Validate()) > 0 {
		t.Errorf("%+v %+v %v", d.Stores, b, d.Validate())
	}
	if err := c.Set(d, "system", "STORE", "/other/backup"); err == nil || !strings.Contains(err.Error(), "has another directory") {
		t.Errorf("two directories with one name: %v", err)
	}
	if err := c.Set(d, "system", "RETRY", ""); err != nil || d.Backup("system").Rules().Retry != 1 {
		t.Errorf("the default: %v %+v", err, d.Backup("system").Rules())
	}
	// Planned attributes are refused by name.
	if err := c.Set(d, "system", "NETWORK", "net1"); err == nil || !strings.Contains(err.Error(), "NETWORK is not available yet") {
		t.Errorf("NETWORK: %v", err)
	}
}
