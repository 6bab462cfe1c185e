package cli

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

func TestFormatMirrorNeedsTypedName(t *testing.T) {
	l := newLab(t)
	l.changeCopies(func(*api.Status, *api.Group, *api.Copy, *api.Copy) {})
	var mu sync.Mutex
	var sent []api.FormatMirror
	l.backend.Own = []api.Answer{api.CallFormatMirror.Of(func(_ context.Context, q api.FormatMirror) (api.MirrorFormatting, error) {
		mu.Lock()
		defer mu.Unlock()
		if !q.Look {
			sent = append(sent, q)
		}
		return api.MirrorFormatting{Group: "rg1", Source: "node1", Plan: "p1", Steps: []string{"One disk is kept.", "The other is erased."}}, nil
	})}
	for _, c := range []struct {
		line, typed string
		status      int
		words       string
	}{
		{"-f format mirrored_disk shop", "", exit.Missing, "use CONFIRM=shop"},
		{"format mirrored_disk shop", "yes", exit.Failed, "nothing was done"},
		{"format mirrored_disk shop CONFIRM=shed", "", exit.Failed, "nothing was done"},
		{"format mirrored_disk shop FROM= CONFIRM=shop", "", exit.Missing, "FROM is empty"},
		{"format mirrored_disk shop FORM=node1 CONFIRM=shop", "", exit.NotFound, "FORM"},
		{"--plan format mirrored_disk shop CONFIRM=shop", "", exit.OK, "One disk is kept.\nThe other is erased."},
		{"format mirrored_disk shop FROM=node1", "shop", exit.OK, "The other is erased.\nType shop to go on"},
	} {
		env := session.Env{Terminal: c.typed != "", Stdin: strings.NewReader(c.typed + "\n")}
		l.call(t.Context(), env, strings.Fields(c.line)...).saysAbout(t, c.line, c.status, c.words)
	}
	mu.Lock()
	defer mu.Unlock()
	if !slices.Equal(sent, []api.FormatMirror{{Name: "shop", From: "node1", Confirm: "shop", Plan: "p1"}}) {
		t.Errorf("sent: %+v", sent)
	}
}
