package api

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/cause/causetest"
)

func TestKindOfErrorReachesClient(t *testing.T) {
	defer causetest.Garble()()
	coded, _ := json.Marshal((&PreviewRequest{Op: "x"}).Check())
	for answer, want := range map[string]bool{
		string(coded): true,
		`{"message": "there is no preview of the operation"}`:                   false,
		`{"message": "there is no preview of the operation", "cause": "other"}`: false,
		`{"message": "there is no group"}`:                                      false,
	} {
		var e *Error
		if err := json.Unmarshal([]byte(answer), &e); err != nil || errors.Is(e, cause.NoPreview) != want {
			t.Errorf("%s: want %v (%v)", answer, want, err)
		}
	}
}
