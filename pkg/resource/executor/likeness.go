package executor

import (
	"fmt"
	"hash/fnv"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// A Likeness describes one of the first processes that an application's start has left, so that another instance can be
// recognised on any node. It holds digests, because an argument or a variable may be a password. It is stored and
// travels between daemons, so its JSON must stay compatible.
type Likeness struct {
	Line    string   `json:"line"`              // the fingerprint of its user and all its arguments
	Program string   `json:"program,omitempty"` // the name of its program; empty if it is only presumed to be the application's
	User    string   `json:"user,omitempty"`
	File    string   `json:"file,omitempty"`  // the file of that program, unless it is an interpreter or unknown
	Words   []string `json:"words,omitempty"` // its arguments
	Names   []string `json:"names,omitempty"` // those that say what it runs, and on which data
	Dir     string   `json:"dir,omitempty"`   // its working directory, unless that is / or unknown
	// Disks are the group's mount points, if Dir is on one of them. They are no secret, so they are no digests.
	Disks []string `json:"disks,omitempty"`
	// AtScript means that Dir is the directory of its script, so it may only have served to find that.
	AtScript bool `json:"at_script,omitempty"`
	// Settings are its variables by name, without those that any login or service has.
	Settings map[string]string `json:"settings,omitempty"`
	// Steady describes it without the host's name and the time (steady.go). It is nil if it has neither.
	Steady *Likeness `json:"steady,omitempty"`
	// Began is the time of that start, so that a later edit of the script is noticed. It is no part of a comparison.
	Began time.Time `json:"began,omitzero"`
}

// LinesOf returns the fingerprints in the likenesses.
func LinesOf(list []Likeness) (lines []string) {
	for _, l := range list {
		lines = append(lines, l.Line)
	}
	return lines
}

// A Kinship says how surely a process is an instance of an application.
type Kinship int

// The kinships; a later one is closer.
const (
	Unrelated Kinship = iota
	// Kin runs the same program on the same files, with other options. It is the application only if somebody has just
	// replaced that by hand.
	Kin
	// Alike differs only by further flags or by its user, or the system does not show its surroundings.
	Alike
	// Same has the same user, program, arguments, directory and settings, so it works on the same data. Or it is kin,
	// and a monitor's PID file names it.
	Same
)

// surroundings are what decides, besides its arguments, on which data a process works.
type surroundings struct {
	known    bool
	enclosed bool // it runs in a container
	dir, exe string
	env      []string
}

const (
	maxWords    = 256
	maxSettings = 64
)

var (
	interpreter = regexp.MustCompile(`^(python|perl|ruby|php|node|java|lua|tclsh|expect)[0-9.]*$`)
	// commonVariable differs between logins, services and the daemon's commands.
	commonVariable = regexp.MustCompile(`^(_|_?_?(HOLDFAST|LC|XDG|DBUS|SUDO|SSH|SYSTEMD|HIST|MOTD|LESS).*|(OLD)?PWD|PATH|HOME|SHELL|SHLVL|TZ|ODMDIR|` +
		`LANG(UAGE)?|(LOG|GROUP|LOCALNODE|HOST)NAME|USER|MAIL|TERM|LS_.*|TMPDIR)$`)
	// choosingVariable may select other data, even where the application's own start leaves it unset.
	choosingVariable = regexp.MustCompile(`(DATA|DIR|CONF|CONFIG|PORT|SID|INSTANCE|ENV|PROFILE|DB)$`)
	relative         = regexp.MustCompile(`^\.\.?(/|$)`)
	// plainTools serve nobody, although a start script may leave them.
	plainTools = []string{"sleep", "tail", "cat", "tee", "logger"}
	// userSwitches stay as the parent of the program that they run.
	userSwitches = []string{"su", "runuser", "sudo"}
	bareFlag     = regexp.MustCompile(`^--?[A-Za-z][A-Za-z_-]*$`)
)

func digest(text string) string {
	h := fnv.New64a()
	fmt.Fprint(h, text)
	return fmt.Sprintf("%016x", h.Sum64())
}

// plainWord gives each spelling of a path one form: /data, /data/ and --dir=/data.
func plainWord(word string) string {
	if _, value, set := strings.Cut(word, "="); set && strings.HasPrefix(word, "-") && filepath.IsAbs(value) {
		word = value
	}
	if strings.Contains(word, "/") {
		word = filepath.Clean(word)
	}
	return word
}

func digestOfWord(word string) string { return digest(plainWord(word)) }

func interprets(program string) bool {
	return isShell(program) || interpreter.MatchString(filepath.Base(program))
}

// program does not tell two versions of an interpreter apart.
func (p listed) program() string {
	name := filepath.Base(p.args()[0])
	if isShell(name) {
		name = "sh"
	} else if interprets(name) {
		name = strings.TrimRight(name, "0123456789.")
	}
	return digest(name)
}

func (p listed) switchesUser() bool { return slices.Contains(userSwitches, filepath.Base(p.args()[0])) }

// isRoot takes the digest of a user, which Linux lists by number and AIX by name.
func isRoot(user string) bool { return user == digest("0") || user == digest("root") }

// resolve makes a relative path absolute.
func (in surroundings) resolve(word string) string {
	if word = plainWord(word); filepath.IsAbs(word) {
		return word
	}
	return filepath.Join(in.dir, word)
}

// likeness is false for a plain tool and for an interpreter without a script, because anybody may run those.
func (p listed) likeness(in surroundings) (l Likeness, ok bool) {
	l = Likeness{Line: p.fingerprint(), Program: p.program(), User: digest(p.user), Settings: map[string]string{}}
	if in.dir != "/" && in.known {
		l.Dir = digest(in.dir)
	}
	args := p.args()
	lacksScript := interprets(args[0])
	if !lacksScript && in.known {
		l.File = digest(in.exe)
	}
	for i := 1; i < min(len(args), maxWords); i++ {
		word, option := args[i], strings.HasPrefix(args[i], "-")
		names := strings.Contains(word, "/") || !option && (lacksScript || strings.Contains(word, ".") || !strings.HasPrefix(args[i-1], "-"))
		script := lacksScript && !option
		if lacksScript = lacksScript && option; l.Dir != "" && (script || relative.MatchString(word)) {
			word = in.resolve(word)
			l.AtScript = l.AtScript || script && filepath.Dir(word) == in.dir
		}
		if l.Words = append(l.Words, digestOfWord(word)); names {
			l.Names = append(l.Names, digestOfWord(word))
		}
	}
	for _, v := range in.env {
		if name, value, set := strings.Cut(v, "="); set && !commonVariable.MatchString(name) && len(l.Settings) < maxSettings {
			l.Settings[digest(name)] = digest(value)
		}
	}
	return l, l.Line != "" && !lacksScript && !p.switchesUser() && !slices.Contains(plainTools, filepath.Base(args[0]))
}

// judge returns a process's kinship, and whether it works on the application's data. Its directory and variables choose
// no other data if the application's own arguments name a place on the group's disks. mounts may be nil.
//
// Another user may have data of his own, in his home. But root is who starts a service by hand, and then works on the same
// data if the arguments or the directory choose them.
func (l *Likeness) judge(p listed, in surroundings, mounts func() []string) (kinship Kinship, sameData bool) {
	if kinship, sameData = l.judgeExactly(p, in, mounts); kinship == Same || l.Steady == nil {
		return kinship, sameData
	}
	p, in = steady(p, in)
	loosely, same := l.Steady.judgeExactly(p, in, mounts)
	return max(kinship, loosely), sameData || same
}

func (l *Likeness) judgeExactly(p listed, in surroundings, mounts func() []string) (_ Kinship, sameData bool) {
	command, around, user := l.byCommand(p, in), l.bySurroundings(in), digest(p.user)
	switch {
	case command < Alike || around == Unrelated:
	case around == Same && user == l.User:
		return command, true
	case around == Same && (isRoot(user) || isRoot(l.User)) && (len(l.Names) > 0 || l.Dir != ""),
		mounts != nil && l.namesPlaceOn(p, in, mounts()):
		return Alike, true
	}
	if user != l.User {
		return Unrelated, false
	}
	return min(command, around), false
}

func (l *Likeness) namesPlaceOn(p listed, in surroundings, mounts []string) bool {
	return slices.ContainsFunc(p.args()[1:], func(word string) bool {
		place := in.resolve(word)
		return slices.Contains(l.Names, digest(place)) && liesOn(place, mounts)
	})
}

func liesOn(path string, mounts []string) bool {
	return slices.ContainsFunc(mounts, func(point string) bool { return strings.HasPrefix(path+"/", filepath.Clean(point)+"/") })
}

// byCommand compares only the program and the arguments.
func (l *Likeness) byCommand(p listed, in surroundings) Kinship {
	if p.program() != l.Program || l.File != "" && l.File != digest(in.exe) {
		return Unrelated
	}
	var words []string
	onlyFlags := true
	for _, word := range p.args()[1:] {
		forms := []string{digestOfWord(word), digest(in.resolve(word))}
		words = append(words, forms...)
		onlyFlags = onlyFlags && (bareFlag.MatchString(word) || slices.Contains(l.Words, forms[0]) || slices.Contains(l.Words, forms[1]))
	}
	has := func(wanted []string) bool {
		return !slices.ContainsFunc(wanted, func(w string) bool { return !slices.Contains(words, w) })
	}
	switch {
	case !has(l.Names):
		return Unrelated
	case p.fingerprint() == l.Line:
		return Same
	case onlyFlags && has(l.Words):
		return Alike
	}
	return Kin
}

// bySurroundings returns the closest kinship that a process's directory and variables allow.
func (l *Likeness) bySurroundings(in surroundings) Kinship {
	if !in.known {
		return Alike
	}
	most, set := Same, 0
	for _, v := range in.env {
		name, value, _ := strings.Cut(v, "=")
		switch ours, has := l.Settings[digest(name)]; {
		case has && ours != digest(value):
			return Unrelated
		case has:
			set++
		case choosingVariable.MatchString(name) && !commonVariable.MatchString(name):
			most = Alike
		}
	}
	switch elsewhere := l.Dir != "" && l.Dir != digest(in.dir); {
	case set < len(l.Settings), elsewhere && !l.AtScript:
		return Kin
	case elsewhere && in.dir != "/" && !slices.Contains(in.env, "HOME="+in.dir): // somebody has chosen it, perhaps for its data
		return Alike
	}
	return most
}

// Likenesses describes the scope's first processes. mounts are the group's mount points. A process that is younger
// than age may be missed.
func (r *Runner) Likenesses(s Scope, mounts []string, age time.Duration) (list []Likeness) {
	own := r.ownWithin(s, age)
	for _, p := range own {
		if len(list) == maxPrograms || slices.ContainsFunc(own, func(parent listed) bool { return parent.pid == p.parent && !parent.switchesUser() }) ||
			slices.ContainsFunc(list, func(l Likeness) bool { return l.Line == p.fingerprint() }) {
			continue
		}
		in := on().surroundings(p.pid)
		if l, ok := p.likeness(in); ok {
			if l.Steady = p.steadyLikeness(in, &l); liesOn(in.dir, mounts) {
				l.Disks = mounts
			}
			list = append(list, l)
		}
	}
	return list
}
