package judge

import "testing"

func TestRoutineAllowsNoNewProcessAndNoReset(t *testing.T) {
	for _, c := range []struct {
		process string
		reset   []string
		broken  bool
	}{{"7 on node1", nil, false}, {"8 on node1", nil, true}, {"", nil, true}, {"7 on node1", []string{"node2"}, true}} {
		j := New("web")
		j.LeftAlone(map[string]string{"web": "7 on node1"}, map[string]string{"web": c.process}, c.reset)
		if f := j.Finding(); f != nil != c.broken {
			t.Errorf("%+v: %v", c, f)
		}
	}
}
