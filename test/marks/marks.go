// Package marks defines the markers with which a lab test tells test/runner whether it may be retried after a failure.
package marks

const (
	// Stalled starts a line that proves that the machine itself stalled during the test. A failed test with this line
	// is retried once.
	Stalled = "MACHINE STALLED"
	// Overlap starts a line that reports something held by two nodes at once. Such a test is never retried.
	Overlap = "OVERLAP"
)
