package consensus

import "go.etcd.io/bbolt"

// raft-boltdb links boltdb/bolt to read its version 1 files, and that package does not build on AIX.
func openLogFile(path string, options *bbolt.Options) (logFile, error) {
	return newBoltStore(path, options)
}
