package users

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"regexp"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/util/shellwords"
)

// A question is one thing to ask the system.
type question struct {
	Kind Kind   `json:"kind"`
	Key  string `json:"key"`
	Asks string `json:"asks,omitempty"` // if empty, for the account with this name
}

const (
	forName   = "name"   // of the account with this number
	forGroups = "groups" // of the user with this name
)

type answer struct {
	Account
	Groups []int `json:"groups,omitempty"`
}

// askSystem runs the command that answers a question.
func askSystem(ctx context.Context, q question) (answer, error) {
	switch {
	case q.Asks == forGroups: // getent initgroups succeeds even for a user that it cannot find
		return run(ctx, q, parseGroups, 1, "id", "-G", q.Key)
	case !host.OnAIX():
		return run(ctx, q, parseEntry, 2, "getent", "--", q.Kind.database(), q.Key)
	case q.Asks == forName: // no command of AIX takes a number
		return run(ctx, q, parseList, anyStatus, "ls"+string(q.Kind), "-a", "id", "ALL")
	case q.Kind == Group:
		return run(ctx, q, parseList, anyStatus, "lsgroup", "-a", "id", q.Key)
	}
	return run(ctx, q, parseID, anyStatus, "id", q.Key)
}

// anyStatus stands for the status of "not found" where the manual names none.
const anyStatus = 0

var errUnreadable = errors.New("its output is not understood")

func run(ctx context.Context, q question, parse func(question, string) (answer, error), notFound int, name string, args ...string) (answer, error) {
	cmd := exec.Command(host.Command(name), args...)
	cmd.Env = []string{"PATH=/usr/bin:/usr/sbin", "LC_ALL=C"}
	out, err := host.CombinedOutput(ctx, cmd)
	exit, exited := errors.AsType[*exec.ExitError](err)
	switch {
	case err == nil:
		var a answer
		if a, err = parse(q, string(out)); err == nil || errors.Is(err, ErrNotFound) {
			return a, err
		}
	case ctx.Err() != nil:
		err = fmt.Errorf("it did not end within %v", commandLimit)
	case errors.Is(err, fs.ErrNotExist), exited && exit.Exited() && (notFound == anyStatus || exit.ExitCode() == notFound):
		return answer{}, ErrNotFound // a machine without the command has only its files
	}
	return answer{}, fmt.Errorf("%w (%s %s: %s)", ErrSilent, name, strings.Join(args, " "), err.Error())
}

// parseEntry accepts another name than was asked for, because a directory may ignore case or add its domain.
func parseEntry(q question, text string) (answer, error) {
	for a := range entries(q.Kind, text) {
		return answer{Account: a}, nil
	}
	return answer{}, errUnreadable
}

// parseGroups reads the last line, because a name service may print warnings before it.
func parseGroups(_ question, text string) (a answer, err error) {
	text = strings.TrimSpace(text)
	for word := range strings.SplitSeq(text[strings.LastIndexByte(text, '\n')+1:], " ") {
		id, err := strconv.Atoi(word)
		if err != nil {
			return answer{}, errUnreadable
		}
		a.Groups = append(a.Groups, id)
	}
	return a, nil
}

var (
	idLine   = regexp.MustCompile(`(?m)^uid=(\d+)\S* gid=(\d+)`) // POSIX fixes it
	listLine = regexp.MustCompile(`(?m)^(\S+) id=(\d+)`)
)

func parseID(q question, text string) (answer, error) {
	m := idLine.FindStringSubmatch(text)
	if m == nil {
		return answer{}, errUnreadable
	}
	id, err1 := strconv.Atoi(m[1])
	group, err2 := strconv.Atoi(m[2])
	return answer{Name: q.Key, ID: id, Group: group}, errors.Join(err1, err2)
}

// parseList reads lsuser and lsgroup. They take ALL and lists with commas too, so only the very name counts.
func parseList(q question, text string) (answer, error) {
	lines := listLine.FindAllStringSubmatch(text, -1)
	if lines == nil {
		return answer{}, errUnreadable
	}
	for _, m := range lines {
		if q.Asks == forName && m[2] == q.Key || q.Asks != forName && m[1] == q.Key {
			id, err := strconv.Atoi(m[2])
			return answer{Name: m[1], ID: id}, err
		}
	}
	return answer{}, ErrNotFound
}

// Command returns the command with which an administrator asks for an account.
func Command(kind Kind, name string) string {
	if host.OnAIX() {
		return "ls" + string(kind) + " " + shellwords.QuoteIfNeeded(name)
	}
	return "getent " + kind.database() + " " + shellwords.QuoteIfNeeded(name)
}
