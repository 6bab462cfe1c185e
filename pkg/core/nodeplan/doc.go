// Package nodeplan says what one node must do about its own instances.
//
// Local is to a node what scheduler.Plan is to the leader: a pure, level-triggered function of the committed state and
// of what the node knows about its machine. It does no I/O and reads no clock.
package nodeplan
