package accounts

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
)

type standIn struct{ silent atomic.Bool }

func (s *standIn) ByName(_ context.Context, _ users.Kind, name string) (users.Account, error) {
	switch {
	case name == "hf-typo":
		return users.Account{}, users.ErrNotFound
	case s.silent.Load():
		return users.Account{}, users.ErrSilent
	}
	return users.Account{ID: 5002}, nil
}

func TestRolesAndWarningFollowTheDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := &config.Node{}
		node.Access.Operate, node.Access.Admin = []string{"%hf-ops"}, []string{"hf-typo"}
		w, directory := New(node), &standIn{}
		access := w.Access()
		if len(access.Current().OperateGroups) > 0 {
			t.Error("a role before the first answer")
		}
		var raised atomic.Pointer[[]concern.Concern]
		c := Cluster{Node: "n1", Definition: &cluster.Definition{RawDisks: []cluster.RawDisk{{Owner: "hf-app", Group: "4711"}}},
			Raise: func(_ string, list []concern.Concern) { raised.Store(&list) }}
		go w.Run(t.Context(), directory, func() Cluster { return c })
		synctest.Wait()
		for _, silent := range []bool{false, true, false} {
			directory.silent.Store(silent)
			time.Sleep(roundEvery)
			synctest.Wait()
			now, said := access.Current(), fmt.Sprint(*raised.Load())
			if slices.Equal(now.OperateGroups, []int{5002}) == silent || len(now.AdminUsers)+len(now.OperateUsers) > 0 || silent && len(now.OperateGroups) > 0 {
				t.Errorf("silent %v: %+v", silent, now)
			}
			if strings.Contains(said, "n1 cannot look up group hf-ops, user hf-app") != silent || strings.Contains(said, "hf-typo") {
				t.Errorf("silent %v: %s", silent, said)
			}
		}
	})
}

func TestLocalNamesNeedNoDirectory(t *testing.T) {
	node := &config.Node{}
	node.Access.View, node.Access.Command = []string{config.Everyone}, []string{"root"}
	if a := New(node).Access(); a.Current != nil || !a.EveryoneViews || !slices.Equal(a.CommandUsers, []int{0}) {
		t.Errorf("%+v", a)
	}
}
