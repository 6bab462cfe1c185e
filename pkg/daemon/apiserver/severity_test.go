package apiserver_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
)

// Each event carries its severity and advice, both in an answer and in the stream.
func TestEventsIncludeSeverityAndAdvice(t *testing.T) {
	r := start(t, apiserver.Access{})
	r.backend.AddEvent(api.Event{Kind: "node_quarantined", Node: "n1", Sentence: "n1 was reset three times"})
	check := func(how string, e api.Event) {
		if e.Severity != api.SeverityError || !strings.Contains(e.Advice, "clmgr clear node n1") {
			t.Errorf("%s: %+v", how, e)
		}
	}
	list, err := r.client.Events(t.Context(), 0, 10)
	if err != nil || len(list.Events) != 1 {
		t.Fatal(list, err)
	}
	check("answer", list.Events[0])
	heard := errors.New("heard")
	err = r.client.Follow(t.Context(), 0, 1, func(e api.Event) error {
		check("stream", e)
		return heard
	}, nil)
	if !errors.Is(err, heard) {
		t.Error(err)
	}
}
