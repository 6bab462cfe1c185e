// Package shipped has the assistants for the applications of the recipes. Each runs as the server's own user, in a process
// of its own with a time limit, and asks the application's tools where it can. Their writes go nowhere (package sandbox).
// They need the processes that only Linux shows. Package engines has the one for containers.
//
// Each passes on the options with which the server runs, such as -g of nginx and --defaults-group-suffix of MariaDB. If
// a database's files differ on a standby, the assistant there also says whether it would load other data.
//
// Where the server may see other files than the machine, the standbys still compare the files, but do not ask their
// assistants. A bind of /dev/log, or of a path onto itself, does not count as such a difference.
package shipped
