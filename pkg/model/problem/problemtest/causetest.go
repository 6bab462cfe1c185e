// Package problemtest lets tests show that nothing depends on the catalogue's words.
package problemtest

import (
	"strconv"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// Garble replaces every sentence of the catalogue with nonsense, until restore is called. The nonsense names no node or
// group. Commands stay, because programs run them. Nothing else may use the catalogue during either call.
func Garble() (restore func()) {
	saved := map[*problem.Kind]problem.Kind{}
	for i, k := range problem.Catalogue() {
		saved[k] = *k
		for _, text := range []*string{&k.What, &k.Why, &k.Advice} {
			if *text != "" {
				*text = Nonsense + strconv.Itoa(i)
			}
		}
	}
	return func() {
		for k, before := range saved {
			*k = before
		}
	}
}

// Nonsense begins each garbled sentence.
const Nonsense = "blorp"
