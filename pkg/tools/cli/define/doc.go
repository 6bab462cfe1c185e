// Package define has the commands that change, verify and activate the definition of the cluster.
package define
