package api

import "strings"

// WitnessInstance returns the name of the instance of holdfast-witness@ for a cluster. The unit makes a user's name of
// it, so it has no dots and at most 27 characters.
func WitnessInstance(cluster string) string {
	name := strings.ReplaceAll(cluster, ".", "_")
	return name[:min(len(name), 27)]
}
