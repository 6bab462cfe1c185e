//go:build !deadman_mutants

package main

// Tests build this program a second time with the tag deadman_mutants, to disable individual defences and verify that
// the checks notice, and to stop the process at a chosen point. The product build can do neither.

func mutant(string) bool { return false }
func interrupt(string)   {}
