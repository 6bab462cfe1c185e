package update

import "github.com/holdfast-ha/holdfast/pkg/agent/backup"

// feature.Use converts the instance at run time, so check here that it fits.
var _ backupInstance = (*backup.Backups)(nil)
