package problem

import "time"

// Problems with planned work.
var (
	OrderBlocked = declare(Kind{Code: "order_blocked", Severity: Warning, Class: "order",
		Meaning: "An order for later would be refused if it were due now. It is dropped if that still holds at its time.",
		What:    "order {object} ({what}) is due at {due}, but would be refused now",
		Advice:  "Repair the cause before then. To cancel the order instead", Command: "clmgr delete order {object}", Risky: true})

	OrderDropped = declare(Kind{Code: "order_dropped", Severity: Warning, Class: "order",
		Meaning: "An order for later was refused at its time, or was more than 15 minutes late. It will never run.",
		What:    "order {object} ({what}), which was due at {due}, was not carried out",
		Advice:  "Repair the cause, and give the command again. To end this warning", Command: "clmgr delete order {object}"})

	WorkOverdue = declare(Kind{Code: "work_overdue", Severity: Warning, Class: "resource_group",
		Meaning: "A group or a node is still in maintenance after the time that UNTIL named. The cluster ends nothing by itself.",
		Remedy:  "Ask whoever does the work. End it, or repeat its command with a later UNTIL.",
		What:    "{object} is still {state}, although that was planned until {until}", Why: "it was asked by {by}",
		Advice: "If the work goes on, repeat its command with a later UNTIL. If it is over", Command: "clmgr {action} resource_group {object}", Risky: true})
	NodeWorkOverdue = WorkOverdue.variant(Kind{Class: "node", What: "cluster services of {object} are still stopped, although that was planned until {until}",
		Why: WorkOverdue.Why, Advice: WorkOverdue.Advice, Command: "clmgr online node {object}", Risky: true})
)

// Notice is how long before its end a login is named.
const Notice = 14 * 24 * time.Hour
