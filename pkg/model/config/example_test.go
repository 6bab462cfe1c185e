package config

import (
	"os"
	"testing"
)

func TestExampleWithWitnessSurvivesExport(t *testing.T) {
	text, err := os.ReadFile("../../../deploy/examples/haproxy.yaml")
	if err != nil {
		t.Fatal(err)
	}
	d, err := DecodeCluster("haproxy.yaml", text)
	if err != nil {
		t.Fatal(err)
	}
	exported, err := EncodeCluster(d)
	if err != nil {
		t.Fatal(err)
	}
	back, err := DecodeCluster("export", exported)
	if err != nil || !back.Equal(d) || !back.IsWitness("node3") || len(back.Group("web").Conditions) != 2 {
		t.Errorf("%v:\n%s", err, exported)
	}
}
