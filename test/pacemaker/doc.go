// Package pacemaker runs the host's own Corosync and Pacemaker on isolated machines of package machines, for the tests
// of a move to Holdfast and for comparisons. All their timings are the defaults.
package pacemaker
