package api

import "time"

// MigrationLimit is how long OpStartMigration and OpStopMigration may wait for the node and its power switch.
const MigrationLimit = 20 * time.Second

// Patience describes which outages the cluster tolerates and how long its takeovers take, for its worst node.
type Patience struct {
	ToleranceSeconds float64 `json:"tolerance_seconds"` // 0: the profile has none
	PauseSeconds     float64 `json:"pause_seconds"`     // how long one node may stall or be cut off
	BlackoutSeconds  float64 `json:"blackout_seconds"`  // for how long there may be no majority
	ByTimeSeconds    float64 `json:"by_time_seconds"`   // when silence alone frees a node's groups, where it can
	// Changing means that a node's watchdog does not have the cluster's timeout: not yet, or because it cannot.
	Changing bool `json:"changing,omitempty"`
	// Bears and Takeover give the same information in human-readable form.
	Bears    string `json:"bears"`
	Takeover string `json:"takeover"`
}
