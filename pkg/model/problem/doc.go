// Package problem says what is wrong as a value, and holds the catalogue that puts such values into words.
//
// Code that finds a fault names its Kind and its subject:
//
//	problem.RunsTwice.About("db").In("db_rg").On("node2")
//
// The sentence is made from that value and is never read again, so a wording can change without changing a decision.
// Between processes the code travels beside the sentence (CodeOf and Received). The few sentences that the log stores
// without a code are read in released.go; no other file may search in ours.
//
// A new kind of fault needs one entry in a catalogue file, and the code that finds it. The package is pure.
package problem
