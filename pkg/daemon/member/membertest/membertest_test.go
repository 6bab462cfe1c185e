package membertest

import (
	"context"
	"os"
	"testing"
)

func TestDirectoriesOutliveMembers(t *testing.T) {
	c := New(t, "a")
	dir := t.TempDir()
	c.Member("a").Go(func(ctx context.Context) {
		<-ctx.Done()
		if _, err := os.Stat(dir); err != nil {
			t.Errorf("the member still works, and its directory is gone: %v", err)
		}
	})
}
