// Package shipped has the assistants for the applications of the recipes. Each runs as the server's own user, in a process
// of its own with a time limit, and asks the application's tools where it can. Their writes go nowhere (package view).
// They need the processes that only Linux shows.
package shipped
