// Package importer turns the configuration of another cluster manager into a cluster file and a report. Its
// sub-packages read the other managers' formats; this package has what they share.
//
// A translator fills the definition of a Builder and records the outcome of each element of its source. Finish then
// takes out secrets, marks the places that the source cannot fill, and validates the result. A group that is refused or
// invalid is left out whole, with every group that needs it.
//
// Nothing here starts a program or looks at the machine.
package importer
