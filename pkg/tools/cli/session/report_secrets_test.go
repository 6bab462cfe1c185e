package session

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
)

func TestRefusalMasksSecrets(t *testing.T) {
	const key = "AGE-SECRET-KEY-1MARK"
	refusal := api.Errorf(api.CodeInvalid, "%q is not a public key for store vault", key)
	refusal.Faults = []api.Fault{{Message: key + " is private"}}
	for name, c := range map[string]Command{"text": {Form: FormText}, "JSON": {Form: FormJSON}, "YAML": {Form: FormJSON, YAML: true}} {
		c.Set = []attribute.Assignment{{Attribute: "ENCRYPT", Value: key}, {Attribute: "STORE", Value: "vault"}}
		var out strings.Builder
		s := &Session{Env: Env{Stderr: &out}, Command: &c}
		if s.Report(refusal) == 0 || strings.Contains(out.String(), "MARK") || !strings.Contains(out.String(), "store vault") {
			t.Errorf("%s: %s", name, &out)
		}
	}
}
