// Package cspoc has the operations that clmgr runs on several nodes at once: users and groups, disks, file collections and the collection of
// logs.
package cspoc
