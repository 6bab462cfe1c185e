//go:build !linux

package main

// tellReady does nothing, because the SRC waits for no such word.
func tellReady() {}
