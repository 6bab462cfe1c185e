// Package console shows text to people: lines that end where the terminal ends, columns, colours, and the line that says what a command waits
// for. It knows nothing of the cluster.
package console
