// Package exit has the exit statuses of clmgr and its tools, which are those of PowerHA, and the errors that carry them.
package exit
