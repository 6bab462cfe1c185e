// Package volume makes real repository volumes in files, for tests of the guards that must recognise one.
package volume

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository/repositorytest"
)

// Format formats an existing file of at least repository.MinLabSize bytes, as a node would.
func Format(t *testing.T, path string) {
	t.Helper()
	node := repositorytest.Authority("a")
	_, err := repository.Format(repository.FormatOptions{Path: path, Lab: true, Cluster: "11111111-2222-4333-8444-555555555555", Node: "a",
		Authority: node, Members: []repository.Member{{Name: "a", MemberCert: node.MemberCert()}}})
	if err != nil {
		t.Fatal(err)
	}
}
