// Package copies records which copies of a group's replicated resource are current, and which must be kept. Package
// state stores one Set for each such group, and gives the group only to a node whose copy is current.
package copies
