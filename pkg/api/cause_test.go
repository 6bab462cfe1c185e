package api

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/model/problem/problemtest"
)

func TestKindOfErrorReachesClient(t *testing.T) {
	defer problemtest.Garble()()
	coded, _ := json.Marshal((&PreviewRequest{Op: "x"}).Check())
	for answer, want := range map[string]bool{
		string(coded): true,
		`{"message": "there is no preview of the operation"}`:                   false,
		`{"message": "there is no preview of the operation", "cause": "other"}`: false,
		`{"message": "there is no group"}`:                                      false,
	} {
		var e *Error
		if err := json.Unmarshal([]byte(answer), &e); err != nil || errors.Is(e, problem.NoPreview) != want {
			t.Errorf("%s: want %v (%v)", answer, want, err)
		}
	}
}
