package resources

import (
	"context"
	"errors"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// rejecting is an executor that only validates.
type rejecting struct {
	executor.Executor
	err error
}

func (x rejecting) Validate(context.Context, executor.Resource) error { return x.err }

func TestChangeIsNotRefusedForAnObjectionThatAllowsAStart(t *testing.T) {
	r := executor.Resource{Kind: executor.KindOCF, Name: "web", App: &cluster.ApplicationController{}}
	for _, mayStart := range []bool{true, false} {
		x := rejecting{err: &executor.RejectedError{MayStart: mayStart, Err: errors.New("invalid")}}
		if err := checkOne(t.Context(), executor.Registry{r.Kind: x}, r, true); (err == nil) != mayStart {
			t.Errorf("may start %v: got %v", mayStart, err)
		}
	}
}
