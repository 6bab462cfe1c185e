package problem

import "slices"

// What assistants say.
var (
	ClientsRefused = declare(Kind{Code: "clients_refused", Severity: Warning, Class: "resource_group",
		Meaning: "An assistant has found that a server has its port open, but turns its clients away. Nothing is restarted for that.",
		Remedy:  "Remove the cause that the warning names. If the server is meant to refuse, add a waiver with the command that clmgr check -v shows.",
		What:    "{object} refuses its clients on {node}",
		Advice:  "Remove the cause; a restart or a move would probably not. If it is meant so, accept this", Command: "{waiver}"})

	AssistantWarns = declare(Kind{Code: "assistant_warns", Severity: Warning, Class: "resource_group",
		Meaning: "The ASSISTANT of an application has ended with status 1 or 2 on the holder, and has named no other code.",
		Remedy:  "Remove the cause that the warning quotes, or correct the assistant.",
		What:    "the assistant of {subject} warns on {node}",
		Advice:  "Remove the cause. If it does not matter, accept this", Command: "{waiver}"})
	StandbyAssistantWarns = StandbyDiffers.variant(Kind{What: "{object} may not work on {node}, says the assistant of {subject}",
		Advice: "Repair this on {node}. If the group works there all the same, accept this", Command: "{waiver}"})

	LossOfAssistant = StartLosesData.variant(Kind{What: "{object} would lose data if it stopped on {node}, because of {subject}",
		Advice: "Do not stop it before you have removed the cause, or saved its data. If that may be lost, accept this", Command: "{waiver}"})
	SettingsRefused = StartInDoubt.variant(Kind{What: "{object} would not start again, because {subject} is wrong on {node}",
		Advice: "Correct it on all nodes while the group still runs. If the application starts with it, accept this", Command: "{waiver}"})
)

// The topics by which an assistant chooses the wording of start_loses_data.
const (
	TopicFile  = "file"
	TopicTable = "table"
	TopicWAL   = "wal"
	TopicLog   = "log"
	TopicCopy  = "copy"
)

// OfAssistant returns the kind for a code that an assistant may give, or nil. All of them are advice.
func OfAssistant(code, topic string) *Kind {
	for _, k := range map[string][]*Kind{TopicFile: {StartLosesData}, TopicTable: {TableDeleted}, TopicWAL: {WALMissing}, TopicLog: {LogNotWritten}, TopicCopy: {StartsAsCopy},
		"refused": {SettingsRefused}, "fsync": {CommitsUnflushedByAlter}, "synchronous_commit": {CommitsUnflushedByAlter},
		"appendonly": {CommitsUnflushedByRedis}, "appendfsync": {CommitsUnflushedByRedis}, "no-appendfsync-on-rewrite": {CommitsUnflushedByRedis}}[topic] {
		if k.Code == code {
			return k
		}
	}
	kinds := []*Kind{ClientsRefused, AssistantWarns, StartInDoubt, LossOfAssistant, CommitsUnflushed, DataOutside, RejectsClients}
	if at := slices.IndexFunc(kinds, func(k *Kind) bool { return k.Code == code }); at >= 0 {
		return kinds[at]
	}
	return nil
}
