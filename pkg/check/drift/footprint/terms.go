// Package footprint describes what a running group uses of its node, and compares another node with that: files,
// accounts, images and disks. It runs in a child of the daemon, and answers the calls of package drift. It changes nothing, and
// does not know the cluster.
//
// A description holds keyed digests, and never content. Many of its paths come from an application, which root must not
// trust: only regular files are opened, and none on a group's file system or on a server's.
package footprint

import "github.com/holdfast-ha/holdfast/pkg/check/drift"

const (
	formMissing   drift.Form = drift.Missing
	formDirectory drift.Form = "a directory"
	formSpecial   drift.Form = "a special file"
	formDangling  drift.Form = "a link to nothing"
	formAway      drift.Form = "a link to another file system"
	formUnread    drift.Form = "unreadable"
	formFile      drift.Form = "a file" // of output, whose content does not matter
	formEmpty     drift.Form = "empty"
	formBinary    drift.Form = "binary data"
	formText      drift.Form = "text"
	formProgram   drift.Form = "a compiled program"
	formPEM       drift.Form = "a key or certificate"
)
