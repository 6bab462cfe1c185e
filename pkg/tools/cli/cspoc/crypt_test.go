package cspoc

import (
	"testing"
)

// The first two are from the description of SHA-512 crypt and from openssl passwd -6; the last is an AIX hash that is publicly known
// for its password.
func TestPasswordHashes(t *testing.T) {
	for _, tc := range [][3]string{
		{"Hello world!", "saltstring", "$6$saltstring$svn8UoSVapNtMuq1ukKS4tPQd8iKwSMHWjl/O817G3uBnIFNjnQJuesI68u4OTLiBFdcbYEdFCoEOfaS35inz1"},
		{"p\u00e4ss word that is longer than one block of the digest, which has sixty-four bytes of its own", "abcdefghijklmnop", "$6$abcdefghijklmnop$kha4TJqVXOUo.NDkpgBHVf/U9IbNDKdcZcypxvv2zCqhTSzGfVXgjxnCNd9BDLs9Av2Qdnt8gifNHab8nUr7g0"},
	} {
		if got := HashLinux(tc[0], tc[1]); got != tc[2] {
			t.Errorf("%q: %s, want %s", tc[0], got, tc[2])
		}
	}
	const want = "{ssha512}06$bJbkFGJAB30L2e23$bXiXjyH5YGIyoWWmEVwq67nCU5t7GLy9HkCzrodRCQCx3r9VvG98o7O3V0r9cVrX3LPPGuHqT5LLn0oGCuI1.."
	if got, err := hashAIX("hashcat", "bJbkFGJAB30L2e23", 6); err != nil || got != want {
		t.Errorf("%s, %v", got, err)
	}
}
