package operate

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestEachRequestTranslatesToCommand(t *testing.T) {
	for op, want := range map[api.Op]string{
		api.OpOnline: "online_group", api.OpOffline: "offline_group", api.OpMove: "move_group", api.OpClear: "clear_group",
		api.OpSuspend: "suspend_group", api.OpResume: "resume_group", api.OpManage: "manage_group", api.OpUnmanage: "unmanage_group",
		api.OpUnsetPriority: "unset_priority", api.OpStart: "node_services", api.OpStop: "node_services", api.OpConfirmDown: "proof",
	} {
		list, err := translate(api.Request{Op: op, Groups: []string{"g"}, Node: "n1"})
		if err != nil || len(list) != 1 || list[0].Kind() != want {
			t.Errorf("%s: %v %v", op, list, err)
		}
	}
	for _, r := range []api.Request{{Op: "nonsense"}, {Op: api.OpMove, Groups: []string{"g"}}, {Op: api.OpOnline}} {
		if _, err := translate(r); err == nil {
			t.Errorf("%+v was taken", r)
		}
	}
	if list, _ := translate(api.Request{Op: api.OpClear, Node: "n1"}); len(list) != 1 || list[0].ClearNode == nil {
		t.Errorf("clear of a node: %v", list)
	}
}
