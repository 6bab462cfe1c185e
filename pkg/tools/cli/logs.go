package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// maxLogLines is how many trailing lines of a log JSON output has if neither HEAD nor TAIL is given.
const maxLogLines = 10000

// viewLog shows a log of this node.
func viewLog(_ context.Context, s *session.Session, t *grammar.Target) error {
	if err := onNode(s, "view log"); err != nil {
		return err
	}
	if t.Name() == "" {
		return listLogs(s)
	}
	var names []string
	for _, l := range grammar.Logs {
		names = append(names, l.Name)
		if strings.EqualFold(l.Name, t.Name()) {
			return showLog(s, filepath.Join(s.Env.LogDir, l.Path))
		}
	}
	return exit.Fail(exit.NotFound, "there is no log %q%s; the logs are: %s", t.Name(), cluster.DidYouMean(t.Name(), names), strings.Join(names, ", "))
}

func listLogs(s *session.Session) error {
	var list []session.Record
	for _, l := range grammar.Logs {
		path := filepath.Join(s.Env.LogDir, l.Path)
		size := "missing"
		if fi, err := os.Stat(path); err == nil {
			size = strconv.FormatInt(fi.Size(), 10)
		}
		list = append(list, session.Record{{"NAME", l.Name}, {"PATH", path}, {"SIZE", size}, {"DESCRIPTION", l.Doc}})
	}
	if s.Form != session.FormText || s.Verbose || len(s.Attrs) > 0 {
		return s.PrintChosen("log", list)
	}
	for i, l := range grammar.Logs {
		fmt.Fprintf(s.Out, "%-16s %s (%s)\n", l.Name, l.Doc, list[i].Value("PATH"))
	}
	return nil
}

func showLog(s *session.Session, path string) error {
	head, err := count(s, "HEAD")
	if err != nil {
		return err
	}
	tail, err := count(s, "TAIL")
	if err != nil {
		return err
	}
	if head > 0 && tail > 0 {
		return exit.Fail(exit.Incorrect, "view log: HEAD and TAIL cannot be used together")
	}
	keep, err := filter(s)
	if err != nil {
		return err
	}
	f, err := os.Open(path)
	if err != nil {
		return exit.Fail(exit.NotFound, "%w", err)
	}
	defer func() { _ = f.Close() }()
	if s.Form != session.FormJSON {
		return copyLines(s.Out, f, keep, head, tail)
	}
	var text strings.Builder
	if tail == 0 && head == 0 {
		tail = maxLogLines
	}
	if err := copyLines(&text, f, keep, head, tail); err != nil {
		return err
	}
	lines := []string{}
	if text.Len() > 0 {
		lines = strings.Split(strings.TrimSuffix(text.String(), "\n"), "\n")
	}
	return console.WriteJSON(s.Out, session.LogText{Path: path, Lines: lines})
}

func count(s *session.Session, attr string) (int, error) {
	v, ok := s.Take(attr)
	if !ok {
		return 0, nil
	}
	n, err := strconv.Atoi(v)
	if err != nil || n < 1 || n > 1_000_000 {
		return 0, exit.Fail(exit.Incorrect, "%s=%s: use a number of lines from 1 to 1000000", attr, v)
	}
	return n, nil
}

func filter(s *session.Session) (*regexp.Regexp, error) {
	v, ok := s.Take("FILTER")
	mode, _ := s.Take("CASE")
	if !ok {
		return nil, nil
	}
	switch strings.ToLower(mode) {
	case "", "sensitive":
	case "insensitive":
		v = "(?i)" + v
	default:
		return nil, exit.Fail(exit.Incorrect, "CASE=%s: use sensitive or insensitive", mode)
	}
	re, err := regexp.Compile(v)
	if err != nil {
		return nil, exit.Fail(exit.Incorrect, "FILTER: %w", err)
	}
	return re, nil
}

// copyLines copies the lines that match: the first head of them, the last tail, or all. A line longer than a megabyte is cut.
func copyLines(w io.Writer, r io.Reader, keep *regexp.Regexp, head, tail int) error {
	br := bufio.NewReaderSize(r, 1<<20)
	var ring []string
	shown := 0
	for {
		line, err := br.ReadSlice('\n')
		full := errors.Is(err, bufio.ErrBufferFull)
		if len(line) > 0 {
			text := strings.TrimRight(string(line), "\n")
			if keep == nil || keep.MatchString(text) {
				if tail > 0 {
					if ring = append(ring, text); len(ring) > 2*tail {
						ring = append([]string(nil), ring[len(ring)-tail:]...)
					}
				} else if _, werr := fmt.Fprintln(w, console.Printable(text)); werr != nil {
					return werr
				}
				if shown++; head > 0 && shown == head {
					return nil
				}
			}
		}
		for full { // the rest of a line that does not fit
			_, err = br.ReadSlice('\n')
			full = errors.Is(err, bufio.ErrBufferFull)
		}
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return fmt.Errorf("could not read the log: %w", err)
		}
	}
	for _, l := range ring[max(0, len(ring)-max(tail, 0)):] {
		if _, err := fmt.Fprintln(w, console.Printable(l)); err != nil {
			return err
		}
	}
	return nil
}
