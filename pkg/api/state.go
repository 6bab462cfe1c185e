package api

import "net/http"

// PathStateUpTo answers as PathState does.
const PathStateUpTo = "/v1/state/up-to"

// CallStateUpTo is the same as CallState.
var CallStateUpTo = declare[StateQuery, State](Call{Method: http.MethodGet, Path: PathStateUpTo, Role: RoleAdmin, Confirmable: true,
	Summary: "The same as GET /v1/state"})

// A StateQuery asks for the replicated state.
type StateQuery struct {
	Format uint64 `query:"format"` // the newest format that the caller reads; the answer has the daemon's own
}
