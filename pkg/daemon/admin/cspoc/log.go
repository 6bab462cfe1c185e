package cspoc

import (
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/util/logfile"
)

const (
	remoteLogLimit = 8 << 20
	remoteLogKeep  = 4
)

// Recorder returns a function that appends finished operations to a file.
func Recorder(own *member.Member, path string) func(*api.RemoteOperation) {
	return func(s *api.RemoteOperation) {
		l, err := logfile.Open(path, remoteLogLimit, remoteLogKeep)
		if err != nil {
			own.Log().Warn("cannot write cspoc.log", "error", err)
			return
		}
		defer func() { _ = l.Close() }()
		if _, err := l.Write([]byte(recordText(s))); err != nil {
			own.Log().Warn("cannot write cspoc.log", "error", err)
		}
	}
}
