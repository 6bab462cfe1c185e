package backup

import (
	"path/filepath"
	"reflect"
	"slices"
	"testing"
)

var history = []SignedFacts{MadeFacts("/b", "j/n", 3, "ca1"), MadeFacts("/b", "j/n", 4, "ca1"), MadeFacts("/b", "j/n", 4, ""),
	MadeFacts("/b", "j/n", 5, ""), MadeFacts("/b", "j/n", 7, "ca2")}

func filled(t *testing.T, facts []SignedFacts) SignedFacts {
	path := filepath.Join(t.TempDir(), "ledger")
	for _, f := range facts { // as if the daemon were restarted each time
		l, err := OpenSignatureLedger(path)
		if err == nil {
			err = l.Add(f)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	l, _ := OpenSignatureLedger(path)
	return l.Facts()
}

func TestSignatureRequirements(t *testing.T) {
	f := filled(t, history)
	for number, want := range []bool{true, false, false, true, true, false, true, true, true} {
		if trust := f.Trust("/b", "j/n", uint64(number)); trust.Required != want || !trust.Strict || len(trust.Signers) != 2 {
			t.Errorf("image %d: %+v", number, trust)
		}
	}
	if trust := f.Trust("/other", "j/n", 3); trust.Required || trust.Strict {
		t.Errorf("another store: %+v", trust)
	}
}

func TestFactsMergeInAnyOrder(t *testing.T) {
	backward := slices.Clone(history)
	slices.Reverse(backward)
	if a, b := filled(t, history), filled(t, backward); !reflect.DeepEqual(a, b) {
		t.Errorf("%+v\n%+v", a, b)
	}
}
