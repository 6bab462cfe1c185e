package pgserver

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Unsound says why only a base backup can repair the copy, or returns "". pg_rewind and a replay bring only the pages
// that the WAL names, and take all others on trust.
func (l Layout) Unsound() string {
	if why, _ := readFile(filepath.Join(l.Work(), "unsound")); strings.TrimSpace(why) != "" {
		return strings.TrimSpace(why)
	}
	if exists(filepath.Join(l.Work(), "unrecovered")) {
		return "its own recovery has failed"
	}
	return ""
}

// SetUnsound stores such a reason, until the copy is replaced.
func (s Server) SetUnsound(ctx context.Context, why string) error {
	return s.edit(ctx, "store", filepath.Join(s.Work(), "unsound"), why)
}

// distrust turns the diagnosis of an unsound copy into a base backup. A recovery that can be tried again is no reason
// by itself, because a mistake in the configuration fails it too.
func (l Layout) distrust(d Diagnosis) Diagnosis {
	if why := l.Unsound(); why != "" && (d.Need == Rewind || d.Need == Nothing && !l.NeedsRecovery()) {
		return Diagnosis{NewCopy, why}
	}
	return d
}

// mainFork matches the files that hold a lasting relation's rows.
var mainFork = regexp.MustCompile(`^(\d+)(\.\d+)?$`)

// firstLSN is below all WAL. A page with less has not been logged, as in a GiST index that is being built.
const firstLSN = 1 << 20

// hollow lists the standby's files that begin with an empty page, although the primary's page is older than the
// standby's restart point, and so must be on its disk.
func (s Server) hollow(ctx context.Context, dirs []string) (lost []string, _ error) {
	redo := s.Dir().redo()
	var blank []string
	for _, dir := range dirs {
		entries, _ := os.ReadDir(s.Dir().file(dir))
		for _, e := range entries {
			m, path := mainFork.FindStringSubmatch(e.Name()), dir+"/"+e.Name()
			if m != nil && ctx.Err() == nil && s.Dir().beginsBlank(path) && !exists(s.Dir().file(dir+"/"+m[1]+"_init")) {
				blank = append(blank, path)
			}
		}
	}
	heads, err := s.primaryHeads(ctx, blank)
	for _, path := range blank {
		if head := heads[path]; len(head) == 8 {
			if at := LSN(binary.NativeEndian.Uint32(head))<<32 | LSN(binary.NativeEndian.Uint32(head[4:])); at >= firstLSN && at < redo {
				lost = append(lost, path)
			}
		}
	}
	return lost, err
}

// beginsBlank reports whether a file is there, and is empty or begins with a page that was never written.
func (d Directory) beginsBlank(path string) bool {
	f, err := safepath.OpenRegular(d.file(path))
	if err != nil {
		return false
	}
	defer f.Close()
	var header [pageHeader]byte
	_, err = f.ReadAt(header[:], 0)
	return (err == nil || errors.Is(err, io.EOF)) && header == [pageHeader]byte{}
}

// Holds reports whether the copy has a file with something in it.
func (d Directory) Holds(path string) bool {
	info, err := os.Lstat(d.file(path))
	return filepath.IsLocal(path) && err == nil && info.Size() > 0
}

// primaryHeads returns the first eight bytes of those of the files that the primary has. It needs the rights of pg_rewind.
func (s Server) primaryHeads(ctx context.Context, paths []string) (map[string][]byte, error) {
	if len(paths) == 0 {
		return nil, nil
	}
	c := s.primaryQuery(false, "-v", "ON_ERROR_STOP=1")
	c.Stdin = []byte(`select path, pg_catalog.encode(head, 'hex') from pg_catalog.unnest(pg_catalog.string_to_array(` +
		literal(strings.Join(paths, " ")) + `, ' ')) path, pg_catalog.pg_read_binary_file(path, 0, 8, true) head where head is not null;`)
	c.OutputLimit, c.Private = executor.DefaultOutputLimit+128*len(paths), true
	out, err := s.run(ctx, c)
	heads := map[string][]byte{}
	for line := range strings.Lines(out) {
		if path, text, ok := strings.Cut(strings.TrimSpace(line), "|"); ok {
			heads[path], _ = hex.DecodeString(text)
		}
	}
	return heads, err
}

// PrimaryHas reports whether the primary is known to have one of the files, so that a new copy would help.
func (s Server) PrimaryHas(ctx context.Context, paths []string) bool {
	heads, _ := s.primaryHeads(ctx, paths)
	return len(heads) > 0
}

// PrimaryLacksWAL reports whether the primary is known to have removed a WAL file, which is named without its timeline.
func (s Server) PrimaryLacksWAL(ctx context.Context, name string) bool {
	out, _ := s.askPrimary(ctx, false, "select count(*) from pg_ls_dir('pg_wal', false, false) name where substr(name, 9) = "+literal(name))
	return lastLine(out) == "0"
}
