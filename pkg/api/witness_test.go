package api

import (
	"strings"
	"testing"
)

func TestWitnessInstanceMakesValidUserName(t *testing.T) {
	for cluster, want := range map[string]string{"shop": "shop", "shop.example-1": "shop_example-1", strings.Repeat("x", 64): strings.Repeat("x", 27)} {
		if got := WitnessInstance(cluster); got != want {
			t.Errorf("%s: %s", cluster, got)
		}
	}
}
