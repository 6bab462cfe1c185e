package repository

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"
)

// firstBeat is the heartbeat as the first release reads and writes it.
type firstBeat struct {
	Incarnation uint64 `json:"incarnation,omitempty"`
	Boot        string `json:"boot,omitempty"`
	Held        []Held `json:"held,omitempty"`
	Networks    []struct {
		Name string `json:"n"`
		Up   bool   `json:"u"`
	} `json:"networks,omitempty"`
	Leads uint64 `json:"leads,omitempty"`
}

// Old and new daemons share a volume during an upgrade.
func TestOldAndNewHeartbeatsAreCompatible(t *testing.T) {
	shared := Beat{Incarnation: 3, Boot: "b", Held: []Held{{"g", 2}}, Networks: []Network{{Name: "lan", Up: true}}, Leads: 7}
	newer := shared
	newer.Lease, newer.Apart, newer.Networks = 2*time.Minute, true, []Network{{Name: "lan", Up: true, Targets: Missed}}

	var old firstBeat
	if err := json.Unmarshal(newer.encode(), &old); err != nil {
		t.Fatalf("an old daemon cannot read the new heartbeat: %v", err)
	}
	if got, err := decodeBeat(frame{payload: mustJSON(old)}); err != nil || !reflect.DeepEqual(got, shared) {
		t.Errorf("an old daemon's heartbeat reads as %+v (%v), want %+v", got, err, shared)
	}
	if got, err := decodeBeat(frame{payload: newer.encode()}); err != nil || !reflect.DeepEqual(got, newer) {
		t.Errorf("a new daemon's heartbeat reads as %+v (%v), want %+v", got, err, newer)
	}
}
