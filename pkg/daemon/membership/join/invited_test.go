package join

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

func TestRebuiltNodeGivesUpRefusedToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		n2, replaced := w.machine("n2"), w.token("n2")
		w.token("n2")
		if e, ok := errors.AsType[*api.Error](n2.join(replaced)); !ok || e.Cause != problem.TokenRefused.Code {
			t.Errorf("the refusal is %#v", e)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		n2.put(tokenFile)
		n2.joinWith(ctx, filepath.Join(n2.node.StateDir, tokenFile), replaced, nil)
		if n2.has(tokenFile) {
			t.Error("it keeps trying")
		}
	})
}
