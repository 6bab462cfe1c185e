// Package footprint describes what a running group uses of its node, and compares another node with that: files,
// accounts and disks. It runs in a child of the daemon, and answers the calls of package look. It changes nothing, and
// does not know the cluster.
//
// A description holds keyed digests, and never content. Many of its paths come from an application, which root must not
// trust: only regular files are opened, and none on a group's file system or on a server's.
package footprint

import "github.com/holdfast-ha/holdfast/pkg/look"

// These terms travel to the daemon. Package look explains them.
//
//nolint:revive // each has its comment there
type (
	Account     = look.Account
	Application = look.Application
	Deleted     = look.Deleted
	Description = look.Description
	Difference  = look.Difference
	Disk        = look.Disk
	Expiry      = look.Expiry
	File        = look.File
	Form        = look.Form
	Group       = look.Group
	Host        = look.Host
	Load        = look.Load
	LoadState   = look.LoadState
	Outline     = look.Outline
	PortName    = look.PortName
	Rights      = look.Rights
	Role        = look.Role
	Running     = look.Running
	Site        = look.Site
	Start       = look.Start
	Variable    = look.Variable
	Weight      = look.Weight
)

// The roles of files, the weights of differences and the states of loads.
const (
	Config       = look.Config
	Program      = look.Program
	Input        = look.Input
	Output       = look.Output
	Note         = look.Note
	Likely       = look.Likely
	WhileItLasts = look.WhileItLasts
	Certain      = look.Certain
	Outdated     = look.Outdated
	Touched      = look.Touched
	Reloaded     = look.Reloaded
	Restarted    = look.Restarted
)

const (
	formMissing   Form = look.Missing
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
