package shellscript

import (
	"slices"
	"testing"
)

func TestOnlyCallsOutsideBranchesAlwaysRun(t *testing.T) {
	calls, _ := Calls([]byte("first &\nif [ -e /debug ]; then tracer & fi\nf() { unused; }\ntest -e /x || other\ncase $1 in start) a ;; esac\nlast\n"))
	var always []string
	for _, c := range calls {
		if c.Always {
			always = append(always, c.Words[0])
		}
	}
	if !slices.Equal(always, []string{"first", "last"}) {
		t.Errorf("%q of %+v", always, calls)
	}
}
