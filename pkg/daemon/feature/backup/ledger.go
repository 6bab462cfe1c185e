package backup

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"slices"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// This file records a cluster's signatures outside the stores. Anyone with write access to a store can strip a
// signature, which makes the image look as if an older version had created it. Only the ledger can tell the two apart.
//
// Each member has a copy. Facts are only added, so copies can be merged in any order, and need not be in the log.

// SignedFacts holds the content of a ledger, or an addition to it.
type SignedFacts struct {
	// Signers are the fingerprints of all CAs that the cluster has had, and of clusters whose stores it has taken over.
	Signers []string               `json:"signers,omitempty"`
	Stores  map[string]signedStore `json:"stores,omitempty"` // by directory or URL
}

// signedStore holds the facts about one store.
type signedStore struct {
	Adopted bool `json:"adopted,omitempty"` // it belonged to another cluster
	Pinned  bool `json:"pinned,omitempty"`  // an administrator has named that cluster's signers
	// Signed and Unsigned list the images that this cluster has created, by subject. Older daemons create unsigned
	// images.
	Signed   map[string]imageNumbers `json:"signed,omitempty"`
	Unsigned map[string]imageNumbers `json:"unsigned,omitempty"`
}

// imageNumbers is a set of image numbers: sorted ranges, each with its first and last number.
type imageNumbers [][2]uint64

func (n imageNumbers) has(number uint64) bool {
	return slices.ContainsFunc(n, func(r [2]uint64) bool { return r[0] <= number && number <= r[1] })
}

func (n imageNumbers) union(other imageNumbers) (out imageNumbers) {
	all := slices.Concat(n, other)
	slices.SortFunc(all, func(a, b [2]uint64) int { return cmp.Compare(a[0], b[0]) })
	for _, r := range all {
		if last := len(out) - 1; last >= 0 && (r[0] <= out[last][1] || r[0]-1 == out[last][1]) {
			out[last][1] = max(out[last][1], r[1])
		} else {
			out = append(out, r)
		}
	}
	return out
}

func union(into, from map[string]imageNumbers) map[string]imageNumbers {
	for subject, numbers := range from {
		if into == nil {
			into = map[string]imageNumbers{}
		}
		into[subject] = into[subject].union(numbers)
	}
	return into
}

// MadeFacts returns the fact that the cluster has created an image. signer is empty if the image is unsigned.
func MadeFacts(store, subject string, number uint64, signer string) SignedFacts {
	one := map[string]imageNumbers{subject: {{number, number}}}
	if signer == "" {
		return SignedFacts{Stores: map[string]signedStore{store: {Unsigned: one}}}
	}
	return SignedFacts{Signers: []string{signer}, Stores: map[string]signedStore{store: {Signed: one}}}
}

// A SignatureLedger is this node's copy. It is safe for concurrent use.
type SignatureLedger struct {
	path  string
	mu    sync.Mutex
	facts SignedFacts

	saving sync.Mutex // separate from mu, so that a slow disk does not block readers
	saved  []byte
}

// OpenSignatureLedger reads a ledger. If that fails, it returns an empty one with the error.
func OpenSignatureLedger(path string) (*SignatureLedger, error) {
	l := &SignatureLedger{path: path}
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return l, nil
	}
	var kept SignedFacts
	if err == nil {
		err = json.Unmarshal(data, &kept)
	}
	l.facts.add(kept)
	return l, err
}

func (f *SignedFacts) add(more SignedFacts) {
	f.Signers = slices.Concat(f.Signers, more.Signers)
	slices.Sort(f.Signers)
	f.Signers = slices.Compact(f.Signers)
	for where, s := range more.Stores {
		if f.Stores == nil {
			f.Stores = map[string]signedStore{}
		}
		own := f.Stores[where]
		f.Stores[where] = signedStore{own.Adopted || s.Adopted, own.Pinned || s.Pinned, union(own.Signed, s.Signed), union(own.Unsigned, s.Unsigned)}
	}
}

// Facts returns a copy of everything.
func (l *SignatureLedger) Facts() (out SignedFacts) {
	l.mu.Lock()
	defer l.mu.Unlock()
	out.add(l.facts)
	return out
}

// Add adds facts, and saves the ledger if it has changed. The facts take effect even if saving fails.
func (l *SignatureLedger) Add(more ...SignedFacts) error {
	l.mu.Lock()
	for _, f := range more {
		l.facts.add(f)
	}
	l.mu.Unlock()
	l.saving.Lock()
	defer l.saving.Unlock()
	data, err := json.Marshal(l.Facts())
	if err != nil || slices.Equal(data, l.saved) {
		return err
	}
	if err = durable.Write(l.path, data, 0o600); err == nil {
		l.saved = data
	}
	return err
}

// Knows reports whether the cluster has created this image, in any store.
func (f *SignedFacts) Knows(subject string, number uint64) bool {
	for store := range f.Stores {
		if f.HasMade(store, subject, number) {
			return true
		}
	}
	return false
}

// HasMade reports whether the cluster has put this image into the store.
func (f *SignedFacts) HasMade(store, subject string, number uint64) bool {
	s := f.Stores[store]
	return s.Signed[subject].has(number) || s.Unsigned[subject].has(number)
}

// Trust returns the signature requirements for an image. From a subject's first signed image onwards, every image must
// be signed, except those known to come from an older daemon. No image has the number 0.
func (f *SignedFacts) Trust(store, subject string, number uint64) seal.Trust {
	s := f.Stores[store]
	signed := s.Signed[subject]
	later := len(signed) > 0 && number >= signed[0][0]
	return seal.Trust{
		Signers:  f.Signers,
		Required: number == 0 || signed.has(number) || later && !s.Unsigned[subject].has(number),
		Strict:   s.Pinned || len(s.Signed) > 0 && !s.Adopted,
	}
}
