package state

import (
	"bytes"
	"strings"
	"testing"
	"time"
)

// While a cluster is half upgraded, an older daemon must not get an entry or a snapshot that contains a rebuild. A
// cluster without rebuilds keeps the older format.
func TestRebuildRequiresNewerDaemons(t *testing.T) {
	apply := founded(t, "a", "b")
	apply(Command{NodeBoot: &NodeBoot{Node: "a", BootID: "a-1", AllStopped: true, Format: 9}})
	s := apply(Command{NodeBoot: &NodeBoot{Node: "b", BootID: "b-1", AllStopped: true, Format: 8}})
	c := &Command{At: t0, Rebuild: &RebuildNode{Node: "b", Key: strings.Repeat("1", 64), Image: "system/b/1", Expires: t0.Add(time.Hour)}}
	news := &Command{At: t0, RebuildNews: &RebuildNews{Node: "b", Key: strings.Repeat("1", 64), Step: RebuildRestoring}}
	if got := s.BehindFormat(c.Needs()); len(got) != 1 || got[0] != "b" || news.Needs() != c.Needs() {
		t.Errorf("behind are %q, and the news need format %d", got, news.Needs())
	}
	if b, err := s.Encode(); err != nil || bytes.Contains(b, []byte("rebuild")) || !bytes.HasPrefix(b, []byte(`{"format":1,`)) {
		t.Errorf("a cluster without rebuilds: %v, %.40s", err, b)
	}
	apply(Command{Proof: &Proof{Node: "b", Incarnation: 1, Kind: ProofOperator, Sentence: "off"}})
	s = apply(*c)
	b, err := s.Encode()
	if err != nil || !bytes.HasPrefix(b, []byte(`{"format":9,`)) {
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
