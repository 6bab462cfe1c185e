package pgserver

import "strconv"

// withoutTimeouts returns the options that free a connection to the primary from the limits that the site has set for its
// clients. A server refuses an option that its version does not know.
func (l Layout) withoutTimeouts() string {
	options := "-c statement_timeout=0 -c lock_timeout=0 -c idle_in_transaction_session_timeout=0"
	version, _ := strconv.Atoi(l.Version())
	if version >= 14 {
		options += " -c idle_session_timeout=0"
	}
	if version >= 17 {
		options += " -c transaction_timeout=0"
	}
	return options
}
