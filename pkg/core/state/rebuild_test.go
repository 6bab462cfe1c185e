package state

import (
	"strings"
	"testing"
	"time"
)

func TestRebuildIsStoredAndEndsWithItsNode(t *testing.T) {
	apply := founded(t, "a", "b")
	apply(Command{NodeBoot: &NodeBoot{Node: "a", BootID: "a-1", AllStopped: true}})
	apply(Command{NodeBoot: &NodeBoot{Node: "b", BootID: "b-1", AllStopped: true}})
	c := &Command{At: t0, Rebuild: &RebuildNode{Node: "b", Key: strings.Repeat("1", 64), Image: "system/b/1", Expires: t0.Add(time.Hour)}}
	apply(Command{Proof: &Proof{Node: "b", Incarnation: 1, Kind: ProofOperator, Sentence: "off"}})
	s := apply(*c)
	b, err := s.Encode()
	if err != nil {
		t.Fatalf("a cluster with a rebuild: %v, %.40s", err, b)
	}
	if back, err := Decode(b); err != nil || back.Rebuilds["b"] == nil || *back.Rebuilds["b"] != *s.Rebuilds["b"] {
		t.Errorf("%v: the rebuild was lost", err)
	}
	less := s.Definition.Clone()
	less.Nodes = less.Nodes[:1]
	if s = apply(Command{SetDefinition: &SetDefinition{Base: s.DefinitionVersion, Definition: less}}); len(s.Rebuilds) > 0 {
		t.Error("the rebuild of a removed node is still there")
	}
}
