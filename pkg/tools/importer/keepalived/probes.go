package keepalived

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A probe is how one node checks what it tracks.
type probe struct {
	command    command
	process    string // set if watching this process does the same as the command
	foreign    bool   // the command is the source's own, and must run as keepalived would run it
	interval   time.Duration
	timeout    time.Duration // only of a script
	fall, rise int
	suffix     string // for the condition's name

	used    []*statement // the statements of its block that it comes from
	remarks []string
	problem string
}

var probeVerdicts = []verdict{
	{keywords: []string{"init_fail"}, text: "a group waits for the first check anyway"},
}

func (p *probe) remark(format string, args ...any) {
	p.remarks = append(p.remarks, fmt.Sprintf(format, args...))
}

// take returns a statement of the tracked block, or nil, and notes that it was used.
func (k *tracking) take(keyword string) *statement {
	s := k.source.last(keyword)
	if s != nil {
		k.used = append(k.used, s)
	}
	return s
}

func (k *tracking) duration(keyword string, usual time.Duration) time.Duration {
	s := k.take(keyword)
	d, ok := seconds(s.arg(1))
	if s != nil && !ok {
		k.remark("its %s is not a number of seconds, so the default is used", keyword)
	}
	return cmp.Or(d, usual)
}

func (k *tracking) count(keyword string, usual int) int {
	s := k.take(keyword)
	n, err := strconv.Atoi(s.arg(1))
	if err == nil && n >= 0 {
		return n
	}
	if s != nil {
		k.remark("its %s is not a number, so the default is used", keyword)
	}
	return usual
}

// begin sets keepalived's defaults.
func (k *tracking) begin() {
	k.interval, k.fall, k.rise = time.Second, 1, 1
	k.take("weight")
}

func readScript(k *tracking) {
	k.begin()
	script := k.take("script")
	c, remarks, problem := parseCommand(script.arg(1))
	if script.arg(2) != "" {
		remarks = append(remarks, "the command is not in quotes, so keepalived ignores its arguments, and so does the import")
	}
	var own []string
	if s := k.take("user"); s != nil {
		own = s.words[1:]
	}
	c, asUser := c.as(k.by.node.account(own))
	k.command, k.problem, k.remarks = c, problem, append(append(k.remarks, remarks...), asUser...)

	interval := k.duration("interval", time.Second)
	timeout := k.duration("timeout", interval)
	allowed := func(d time.Duration) time.Duration {
		return min(max(d, cluster.MinConditionInterval), cluster.MaxConditionInterval)
	}
	k.foreign, k.interval, k.timeout = true, allowed(interval), allowed(timeout)
	if k.interval != interval || k.timeout != timeout {
		k.remark("a condition's times are between 0.1 s and 1 h, so the interval is %v and the timeout %v", k.interval, k.timeout)
	}
	k.fall, k.rise = max(k.count("fall", 1), 1), max(k.count("rise", 1), 1)
}

func readProcess(k *tracking) {
	k.begin()
	process := k.take("process")
	if process.arg(1) == "" {
		k.problem = "it names no process"
		return
	}
	delay := k.duration("delay", 0)
	k.fall += int((k.duration("terminate_delay", delay) + time.Second - 1) / time.Second)
	k.rise += int((k.duration("fork_delay", delay) + time.Second - 1) / time.Second)
	least, most := k.count("quorum", 1), k.count("quorum_max", -1)
	if most == 0 {
		least = 0
	}
	full, match := k.take("full_command"), k.take("param_match")

	pattern := regexp.QuoteMeta(strings.Join(process.words[1:], " "))
	k.command = command{"pgrep", "-x", pattern}
	if full != nil || match != nil || len(process.words) > 2 {
		end := "$"
		switch {
		case match.arg(1) == "initial" && len(process.words) > 2:
			end = ""
		case match.arg(1) == "partial" && len(process.words) > 2, match == nil && len(process.words) == 2:
			end = "( |$)"
		}
		k.command = command{"pgrep", "-f", "^([^ ]*/)?" + pattern + end}
	} else if least == 1 && most < 0 {
		k.process = process.arg(1)
		return
	}
	k.remark("pgrep looks for the process every second")
	if least != 1 || most >= 0 {
		line := fmt.Sprintf(`n=$(%s | wc -l); [ "$n" -ge %d ]`, k.command.quoted(), least)
		if most >= 0 {
			line += fmt.Sprintf(` && [ "$n" -le %d ]`, most)
		}
		k.command = inShell(line)
	}
}

func readFile(k *tracking) {
	k.begin()
	file, initial := k.take("file").arg(1), k.take("init_file")
	if k.reverse && k.weight != 0 {
		k.weight, k.reverse = -k.weight, false
	}
	test := "-eq"
	switch {
	case file == "":
		k.problem = "it names no file"
	case k.weight > 0:
		k.problem = "the number in the file is added to the priority, but Holdfast's order of nodes is fixed. " +
			"With the weight 0 or a negative one, the file can bar a node"
	case k.weight < 0:
		test = "-le"
	}
	missing, _ := strconv.Atoi(initial.arg(1)) // keepalived's default is 0 too.
	k.command = inShell(fmt.Sprintf(`read -r n rest 2>/dev/null <%s; [ "${n:-%d}" %s 0 ]`, command{file}.quoted(), missing, test))
	k.remark("the file is read every second, and never written; a missing one counts as %d", missing)
}

func linkProbe(device string) probe {
	return probe{command: command{"/bin/grep", "-qx", "1", "/sys/class/net/" + device + "/carrier"}, suffix: "_link",
		interval: time.Second, fall: 1, rise: 1, remarks: []string{"its carrier is checked every second"}}
}
