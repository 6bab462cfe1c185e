//go:build !linux

package monitor

var native system = aixSystem{}
