package api

import "testing"

func TestGivingUpDataNeedsAdminAndSecondName(t *testing.T) {
	for _, op := range []Op{OpConfirmLoss, OpDiscardCopy} {
		good := Request{Op: op, Groups: []string{"db"}, Node: "node2", Confirm: "node2", CopiesVersion: 3}
		if err := good.Check(); err != nil || good.Permitted(Caller{Role: RoleOperate}) == nil || good.Record() != string(op)+" db on node2" {
			t.Errorf("%s: %v, role %s, record %q", op, err, op.Role(), good.Record())
		}
		for name, spoil := range map[string]func(*Request){
			"forced":     func(r *Request) { r.Confirm, r.Force = "", true },
			"other name": func(r *Request) { r.Confirm = "node1" },
			"two groups": func(r *Request) { r.Groups = []string{"db", "shop"} },
			"no version": func(r *Request) { r.CopiesVersion = 0 },
		} {
			bad := good
			if spoil(&bad); bad.Check() == nil {
				t.Errorf("%s, %s: accepted", op, name)
			}
		}
	}
}
