// Package footprint describes what a running group uses of its node, and compares another node with that: files,
// accounts and disks. It runs in a child of the daemon, and answers the calls of package drift. It changes nothing, and
// does not know the cluster.
//
// A description holds keyed digests, and never content. Many of its paths come from an application, which root must not
// trust: only regular files are opened, and none on a group's file system or on a server's.
package footprint

import "github.com/holdfast-ha/holdfast/pkg/check/drift"

// These terms travel to the daemon. Package drift explains them.
//
//nolint:revive // each has its comment there
type (
	Account     = drift.Account
	Application = drift.Application
	Deleted     = drift.Deleted
	Description = drift.Description
	Difference  = drift.Difference
	Disk        = drift.Disk
	Expiry      = drift.Expiry
	File        = drift.File
	Form        = drift.Form
	Group       = drift.Group
	Host        = drift.Host
	Load        = drift.Load
	LoadState   = drift.LoadState
	Outline     = drift.Outline
	PortName    = drift.PortName
	Rights      = drift.Rights
	Role        = drift.Role
	Running     = drift.Running
	Site        = drift.Site
	Start       = drift.Start
	Variable    = drift.Variable
	Weight      = drift.Weight
)

// The roles of files, the weights of differences and the states of loads.
const (
	Config       = drift.Config
	Program      = drift.Program
	Input        = drift.Input
	Output       = drift.Output
	Note         = drift.Note
	Likely       = drift.Likely
	WhileItLasts = drift.WhileItLasts
	Certain      = drift.Certain
	Outdated     = drift.Outdated
	Touched      = drift.Touched
	Reloaded     = drift.Reloaded
	Restarted    = drift.Restarted
)

const (
	formMissing   Form = drift.Missing
	formDirectory Form = "a directory"
	formSpecial   Form = "a special file"
	formDangling  Form = "a link to nothing"
	formAway      Form = "a link to another file system"
	formUnread    Form = "unreadable"
	formFile      Form = "a file" // of output, whose content does not matter
	formEmpty     Form = "empty"
	formBinary    Form = "binary data"
	formText      Form = "text"
	formProgram   Form = "a compiled program"
	formPEM       Form = "a key or certificate"
)
