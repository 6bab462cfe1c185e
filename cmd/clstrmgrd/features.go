package main

import (
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature/backup"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature/notifier"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature/rebuild"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature/update"
)

// features lists the daemon's functions other than managing the cluster. A feature comes after those that it uses.
var features = []feature.Feature{notifier.Feature{}, backup.Feature{}, update.Feature{}, rebuild.Feature{}}
