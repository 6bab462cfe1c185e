package api

import "net/http"

// PathStateUpTo is PathState for a caller that names the newest format it reads.
const PathStateUpTo = "/v1/state/up-to"

// CallStateUpTo reads the state in the caller's format.
var CallStateUpTo = declare[StateQuery, State](Call{Method: http.MethodGet, Path: PathStateUpTo, Role: RoleAdmin, Confirmable: true,
	Summary: "The replicated state, without what is newer than the caller's format; for simulation",
	Notes:   "GET /v1/state is the same with format 8, which every release reads."})

// A StateQuery asks for the replicated state.
type StateQuery struct {
	Format uint64 `query:"format"` // the newest format that the caller reads; 0: 8, that of the first release
}
