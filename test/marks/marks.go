// Package marks has the words with which a lab test tells test/runner whether its failure may be repeated.
package marks

const (
	// Stalled begins a line that proves that the machine itself stood still during the test. A failed test with this
	// line is repeated once.
	Stalled = "MACHINE STALLED"
	// Overlap begins a line that reports something held by two nodes at once. Such a test is never repeated.
	Overlap = "OVERLAP"
)
