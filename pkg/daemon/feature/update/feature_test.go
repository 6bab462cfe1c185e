package update

import "github.com/holdfast-ha/holdfast/pkg/daemon/feature/backup"

// feature.Use converts the instance at run time, so check here that it fits.
var _ backupInstance = (*backup.Backups)(nil)
