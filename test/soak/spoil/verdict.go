//go:build linux

package main

import (
	"encoding/json"
	"slices"
	"strings"
)

// A verdict is the answer of "clmgr -o json check".
type verdict struct {
	Severity string    `json:"severity"`
	Text     string    `json:"text"`
	Problems []problem `json:"problems"`
}

type problem struct {
	Code     string `json:"code"`
	Severity string `json:"severity"`
	Group    string `json:"group"`
}

func parseVerdict(out string) verdict {
	var v verdict
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&v); err != nil || v.Severity == "" {
		return verdict{Severity: "UNKNOWN", Text: strings.Join(strings.Fields(out), " ")}
	}
	return v
}

// alarms reports whether a monitoring system would call somebody. It would also if the state is unknown.
func (v verdict) alarms() bool { return v.Severity != "OK" && v.Severity != "INFO" }

// well reports whether the cluster makes its promise. Only the text tells that from "In progress".
func (v verdict) well() bool { return !v.alarms() && strings.Contains(v.Text, "All is well") }

// codes returns the codes of the warnings and errors that can be about one of these groups.
func (v verdict) codes(groups []string) []string {
	var all []string
	for _, p := range v.Problems {
		if (p.Severity == "WARNING" || p.Severity == "ERROR") && (p.Group == "" || slices.Contains(groups, p.Group)) {
			all = append(all, p.Code)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
