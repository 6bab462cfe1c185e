// Package pgserver knows a PostgreSQL server on this machine: where its files are, how to start, stop and promote it,
// how far its copy has come, and how to repair that.
//
// The database's user controls the server's files and all that they name. So every program runs as that user, and a file
// whose name comes from the configuration is read with that user's rights and within a budget. Root reads only regular
// files of fixed names, through package safepath.
//
// The cluster writes standby.signal, holdfast_lineage and postgresql.auto.conf in the data directory, and its other
// files in PGDATA.holdfast, all as the database's user. The log goes to Debian's file, or else to
// PGDATA.holdfast/server.log. A missing socket directory is created only if it is /run/postgres* or /run/pgsql*, or if
// socketdir or pghost names it. node_list, restart_on_promote, check_wal_receiver, xlog_check_count, crm_attr_timeout
// and recovery_template have no effect.
//
// Files that the configuration names are read on a thread that acts as the database's user. Without such threads, as on
// AIX, the modes decide. A file that does not answer keeps one thread, and is not asked for again meanwhile. The last
// configuration that was read whole then stands, also for the next daemon of that boot. Without one, a server is
// stopped or promoted, but not started. Files of fixed names, such as pg_control, are read as root, because a wrong
// owner must not hide a server's role.
//
// A server binds its addresses when it starts as a standby, without the service address. If listen_addresses lists an
// address that the node lacks, the cluster sets ip_nonlocal_bind until the server has its sockets. Replacing the list
// with "*" would open networks that the administrator has closed.
package pgserver
