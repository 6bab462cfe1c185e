package state

import "time"

// An Event is one line of the cluster's history. Names are PowerHA's where it has one.
type Event struct {
	ID       uint64    `json:"id"` // rises by one; never reused
	Index    uint64    `json:"index"`
	At       time.Time `json:"at"`
	Name     string    `json:"name"`
	Node     string    `json:"node,omitempty"`
	Group    string    `json:"group,omitempty"`
	Sentence string    `json:"sentence"`
}

// The events that Apply itself generates. Notes add others.
const (
	EventNodeUp                       = "node_up"
	EventNodeUpComplete               = "node_up_complete"
	EventNodeDown                     = "node_down"
	EventNodeDownComplete             = "node_down_complete"
	EventNodeDownForced               = "node_down_forced" // a note: the stop includes suspended groups
	EventNodeBoot                     = "node_boot"
	EventNodeLost                     = "node_lost"
	EventNodeFound                    = "node_found"
	EventNodeDead                     = "node_dead" // the proof of death is named here
	EventNodeFence                    = "node_fence"
	EventNodeFenceFailed              = "node_fence_failed"
	EventNodeReset                    = "node_reset"
	EventNodeQuarantined              = "node_quarantined"
	EventNodeCleared                  = "node_cleared"
	EventNodeArmed                    = "node_armed"
	EventNodeDisarmed                 = "node_disarmed"
	EventNetworkUp                    = "network_up"
	EventNetworkDown                  = "network_down"
	EventFailInterface                = "fail_interface"        // one of a node's several interfaces on a network
	EventJoinInterface                = "join_interface"        // it works again
	EventSwapAdapter                  = "swap_adapter"          // an address goes to another interface of its node
	EventSwapAdapterComplete          = "swap_adapter_complete" // the address has moved
	EventGroupMove                    = "rg_move"               // a decision to release, with the reason
	EventGroupAcquire                 = "rg_move_acquire"       // a decision to acquire, with the reason
	EventGroupRelease                 = "rg_move_release"       // an instance was released
	EventGroupMoveComplete            = "rg_move_complete"      // an instance is online
	EventGroupAcquireFailed           = "rg_acquire_failed"
	EventGroupReleaseFailed           = "rg_release_failed"
	EventGroupError                   = "rg_error"
	EventGroupFreed                   = "rg_freed" // a death freed it
	EventServerDown                   = "server_down"
	EventServerRestartComplete        = "server_restart_complete"
	EventExternalStateChange          = "external_resource_state_change" // the operator asked
	EventConfiguration                = "reconfig_configuration_complete"
	EventTimer                        = "fallback_timer"
	EventMember                       = "member"
	EventRebuild                      = "node_rebuild"        // a step in rebuilding a node from an image
	EventRebuildFailed                = "node_rebuild_failed" // the rebuild failed
	EventEpoch                        = "forced_configuration"
	EventConfigTooLong                = "config_too_long"
	EventForeignResource              = "foreign_resource" // found running where the log gives it to another node
	EventResourceModify               = "resource_modify"  // a definition change added a resource to a running group or removed one
	EventError                        = "event_error"      // such a change failed
	EventStaged                       = "reconfig_staged"
	EventVerification                 = "verification"        // findings that an automatic verification raised or cleared
	EventActionPlan                   = "action_plan"         // a node declared dead is back, but not fully restarted
	EventRepositoryReplaced           = "repository_replaced" // a backup replaces the lost volume
	EventLock                         = "lock"                // an operator broke a lock, or a node's sessions ended with it
	EventCertificate                  = "certificate"         // a rotation starts, or a node uses its new certificate
	EventGossipKey                    = "gossip_key"          // a step of its rotation
	EventRemote                       = "cspoc"               // an operation on several nodes has ended
	EventNotify                       = "cluster_notify"      // the cluster waits for an operator
	EventUpdateProgress               = "update_progress"     // a step of a rolling update, or a turn that begins or ends
	EventOrder                        = "order"               // an order for later is given, cancelled or carried out
	EventOrderDropped                 = "order_dropped"
	maxEvents                         = 1024
	maxAppliedIDs                     = 512
	maxOldBoots                       = 64
	maxOldArmings                     = 32
	maxSentence                       = 512
	generationBits                    = 40
	maxEpoch                   uint64 = 1<<24 - 1
)

// Events lists the history from the given event id on, oldest first. The history keeps only about the newest 1024
// events.
func (s *State) Events(from uint64) []Event {
	var out []Event
	s.events.Each(func(e *Event) {
		if e.ID >= from {
			out = append(out, *e)
		}
	})
	return out
}

// LastEvent returns the id of the newest event, or 0 if there is none.
func (s *State) LastEvent() uint64 {
	if e := s.events.Last(); e != nil {
		return e.ID
	}
	return 0
}
