package api_test

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestWitnessInstanceMakesValidUserName(t *testing.T) {
	for cluster, want := range map[string]string{"shop": "shop", "shop.example-1": "shop_example-1", strings.Repeat("x", 64): strings.Repeat("x", 27)} {
		if got := api.WitnessInstance(cluster); got != want {
			t.Errorf("%s: %s", cluster, got)
		}
	}
}
