package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

func TestWitnessIsChosenByFlagOrFile(t *testing.T) {
	two := lab.Config{Name: "lab", Nodes: 2, Networks: 1, Subnet: "10.9", Profile: "fast", Fence: true}
	byFlag := upOptions{cfg: two, witness: true}
	if err := chooseWitnesses(&byFlag); err != nil {
		t.Fatal(err)
	}
	cfg := &byFlag.cfg
	if n, err := config.DecodeNode("node.yaml", []byte(nodeFile(cfg, 3))); err != nil || !n.Witness {
		t.Errorf("the node file of node3 is not that of a witness: %v", err)
	}
	if list := daemons(cfg, 3); len(list) != 1 || list[0].Name != "agent" {
		t.Errorf("the witness runs %+v", list)
	}

	file := filepath.Join(t.TempDir(), "cluster.yaml")
	if err := os.WriteFile(file, []byte(clusterText(cfg)), 0o600); err != nil {
		t.Fatal(err)
	}
	three := two
	three.Nodes = 3
	byFile := upOptions{cfg: three, clusterFile: file}
	if err := chooseWitnesses(&byFile); err != nil || !slices.Equal(byFile.cfg.Witnesses, []string{"node3"}) {
		t.Errorf("the witnesses of the file are %v: %v", byFile.cfg.Witnesses, err)
	}
	if err := chooseWitnesses(&upOptions{cfg: three, clusterFile: file, witness: true}); err == nil {
		t.Error("--witness has added node4, which the file lacks")
	}
}
