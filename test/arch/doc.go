// Package arch holds the rules of the house as tests: the order of the areas, and what protects a lease, such as the pure
// core and the daemon's few libraries. It reads the sources of all systems, not only of the one that it runs on.
package arch
