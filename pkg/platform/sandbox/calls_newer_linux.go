//go:build !amd64 && !ppc64 && !ppc64le

package sandbox

func olderCalls() map[uint32]call { return nil }
