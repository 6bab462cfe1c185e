//go:build !aix

package consensus

import (
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
)

func openLogFile(path string, options *bbolt.Options) (logFile, error) {
	return raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: options})
}
