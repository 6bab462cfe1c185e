// Package lock is clmgr lock run, which runs a command while it holds a lock of the cluster, and the commands that show and release locks.
//
// If a signal kills the command, clmgr exits with 128 plus its number. On a terminal, clmgr sends no signals to the
// command's children. Without one, it passes signals to the command's whole process group.
package lock
