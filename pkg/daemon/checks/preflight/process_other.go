//go:build !linux

package preflight

// processUsing finds no process, because only Linux shows the names of open files.
func processUsing(string) string { return "" }
