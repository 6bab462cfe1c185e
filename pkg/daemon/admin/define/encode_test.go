package define

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// The newest text is kept, and must never stand for another definition.
func TestEachVersionIsShownAndSavedAsItWas(t *testing.T) {
	_, all := nodes(t)
	m := all["n1"]
	for _, network := range []string{"net2", "net3", "net4"} {
		before, err := m.Show(t.Context(), boss, api.DefinitionQuery{})
		if err != nil {
			t.Fatal(err)
		}
		old, sent := m.View().Definition, m.with(t, network)
		if err := m.changeTo(t, sent); err != nil {
			t.Fatal(err)
		}
		if after, err := m.Show(t.Context(), boss, api.DefinitionQuery{}); err != nil || after.YAML != sent {
			t.Fatalf("after %s was added, the definition is shown as\n%s%v", network, after.YAML, err)
		}
		kept, err := m.ReadSnapshot(t.Context(), autoName(before.Version))
		if err != nil {
			t.Fatal(err)
		}
		if d, err := Decode(true, "", kept.YAML); err != nil || !d.Equal(old) {
			t.Fatalf("the snapshot before %s was added is\n%s%v", network, kept.YAML, err)
		}
	}
}
