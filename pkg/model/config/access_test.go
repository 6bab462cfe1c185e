package config

import "testing"

func TestEmptyRoleGrantsNoAccess(t *testing.T) {
	for text, want := range map[string]int{
		"access:\n  view:\n  # - alice\n  operate:\n": 0,
		"access: {view: [], operate: []}\n":           0,
		"access: {admin: [alice]}\n":                  1,
	} {
		n, err := DecodeNode("node.yaml", []byte(text))
		if err != nil || len(n.Access.View) != want || len(n.Access.Operate) != want {
			t.Errorf("%q: %+v %v", text, n, err)
		}
	}
}

func TestEmptyProgramsListIsDetected(t *testing.T) {
	for text, want := range map[string]bool{"programs: []\n": true, "programs:\n# - /opt\n": true, "programs: [/opt]\n": false, "": false} {
		if n, err := DecodeNode("node.yaml", []byte(text)); err != nil || n.EmptyPrograms() != want {
			t.Errorf("%q: %+v %v", text, n, err)
		}
	}
}
