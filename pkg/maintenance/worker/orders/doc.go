// Package orders defines what the daemon asks of clworker, and what it gets back.
//
// The JSON keys are a contract between versions: after a package upgrade, the old daemon gives its orders to the new
// clworker. Add keys, and change or remove none. worker.Version says when to raise the version.
package orders
