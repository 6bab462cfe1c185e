package main

import (
	"github.com/holdfast-ha/holdfast/pkg/agent/backup"
	"github.com/holdfast-ha/holdfast/pkg/agent/feature"
	"github.com/holdfast-ha/holdfast/pkg/agent/notices"
	"github.com/holdfast-ha/holdfast/pkg/agent/rebuild"
	"github.com/holdfast-ha/holdfast/pkg/agent/update"
)

// features lists the daemon's functions other than managing the cluster. A feature comes after those that it uses.
var features = []feature.Feature{notices.Feature{}, backup.Feature{}, update.Feature{}, rebuild.Feature{}}
