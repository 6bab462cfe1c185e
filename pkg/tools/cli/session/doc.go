// Package session is one call of clmgr or of a tool: its options, its outputs, its connection to the daemon, and what most commands do with
// them, such as asking a question, changing the definition, running an operation on several nodes, or waiting for a goal.
package session
