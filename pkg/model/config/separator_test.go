package config

import "testing"

func TestSeparatorAtEndOfFileIsNoSecondDocument(t *testing.T) {
	const file = "name: c\nnetworks: [{name: net1}]\nnodes: [{name: n1, addresses: {net1: 192.0.2.1}}]\n"
	for _, end := range []string{"---", "---\n", "--- \n\n# the end\n"} {
		if d, err := DecodeCluster("f", []byte(file+end)); err != nil || d.Name != "c" {
			t.Errorf("with %q: %v", end, err)
		}
	}
}
