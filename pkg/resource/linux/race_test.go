//go:build race && linux

package linux

func init() { underRace = true }
