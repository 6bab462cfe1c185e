package drift

import "net/netip"

// A Question is what an assistant is asked.
type Question string

// The questions.
const (
	// Service asks whether a stop would lose data, and whether clients are refused. It is asked often.
	Service Question = "service"
	// Settings asks whether the configuration is fit for a start. It is asked when that has changed.
	Settings Question = "settings"
	// Data asks a standby for the settings that choose the data.
	Data Question = "data"
)

// A Consultation asks an application's assistants.
type Consultation struct {
	Question    Question
	Application Application // with its PIDs
	MountPoints []string
	// Addresses are where clients reach the group. Without Clients, the assistant must not connect.
	Addresses []netip.AddrPort
	Clients   bool
	// Like is the holder's report, for the question Data.
	Like *Report
	// Command is an assistant that the definition names. It runs as User, or as root, in place of the shipped ones.
	Command, Environment []string
	User                 string
}

// A Report is one assistant's answer. It travels between daemons, so its JSON must stay compatible.
type Report struct {
	Assistant string `json:"assistant"`
	// Program and User are those of the server, and Config is its main configuration file.
	Program string `json:"program,omitempty"`
	User    string `json:"user,omitempty"`
	Config  string `json:"config,omitempty"`
	// Options are those of the server that change which settings count. A standby needs them to read its own files alike.
	Options []string `json:"options,omitempty"`
	// Choices are the settings that choose which data a start loads, unless they have their usual value.
	Choices []Choice `json:"choices,omitempty"`

	Advice []Advice `json:"advice,omitempty"`
	Uses   []string `json:"uses,omitempty"`
	// Unknown says why it could not check everything.
	Unknown string `json:"unknown,omitempty"`
	// Exposed says what is not checked because the assistant has skipped it, or has run without a private view. Its
	// advice still counts.
	Exposed string `json:"exposed,omitempty"`
}

// A Choice is a setting with the digest of its value.
type Choice struct {
	Name   string `json:"name"`
	File   string `json:"file"`
	Digest string `json:"digest"`
}

// Advice is one warning. The code is that of a problem, and the topic tells warnings with one code and subject apart.
type Advice struct {
	Code    string `json:"code,omitempty"`
	Topic   string `json:"topic,omitempty"`
	Subject string `json:"subject,omitempty"`
	Text    string `json:"text"`
}
