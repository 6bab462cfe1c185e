// Package check is clmgr check, a plugin for monitoring systems.
package check
