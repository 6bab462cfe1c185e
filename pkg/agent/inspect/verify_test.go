package inspect

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// An operator's verification runs no program that is only staged, or that is named in a definition supplied by the
// operator.
func TestOperatorVerificationRunsNoStagedPrograms(t *testing.T) {
	operator, admin := api.Caller{Role: api.RoleOperate}, api.Caller{Role: api.RoleAdmin}
	for _, c := range []struct {
		who    api.Caller
		r      api.VerifyRequest
		staged bool
		want   bool
	}{
		{operator, api.VerifyRequest{}, true, false},
		{operator, api.VerifyRequest{}, false, true},
		{operator, api.VerifyRequest{Active: true}, true, true},
		{operator, api.VerifyRequest{YAML: "name: c"}, false, false},
		{admin, api.VerifyRequest{}, true, true},
		{admin, api.VerifyRequest{YAML: "name: c"}, false, true},
	} {
		if got := mayTryStaged(c.who, c.r, c.staged); got != c.want {
			t.Errorf("%s, %+v, staged %v: %v", c.who.Role, c.r, c.staged, got)
		}
	}
}
