// Package testtool tests a cluster: clmgr test, with its plans and steps, and clmgr qualify. Everything that a test stops is started again.
package testtool
