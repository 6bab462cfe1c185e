package footprint

import (
	"bytes"
	"encoding/binary"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// The C library keeps all locales in one file. Its bytes differ from node to node, but a database opens only where its
// locale's name is in it.

const (
	localeArchive = "/usr/lib/locale/locale-archive"
	maxLocales    = 1 << 14
)

// localesIn returns the sorted names with spaces between them, or "" if the file is no archive. See glibc's locarchive.h.
func localesIn(f io.ReaderAt) string {
	var head struct{ Magic, Serial, Table, Used, Size, Strings, StringsUsed uint32 }
	read := func(at uint32, into any) bool {
		return binary.Read(io.NewSectionReader(f, int64(at), maxText), binary.NativeEndian, into) == nil
	}
	if !read(0, &head) || head.Magic != 0xde020109 || head.Size > maxLocales || head.StringsUsed > maxText {
		return ""
	}
	table, text := make([]struct{ Hash, Name, Record uint32 }, head.Size), make([]byte, head.StringsUsed)
	if !read(head.Table, table) || !read(head.Strings, text) {
		return ""
	}
	var names []string
	for _, e := range table {
		if at := e.Name - head.Strings; e.Record != 0 && at < head.StringsUsed { // a deleted locale keeps its name
			name, _, _ := bytes.Cut(text[at:], []byte{0})
			names = append(names, string(name))
		}
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

// locales notes the names if an assistant says that the application chooses its locale by its data. Others have only the one of their environment.
func (d *describer) locales(a *drift.Application) {
	if e := d.at(localeArchive); e.is(unix.S_IFREG) && slices.Contains(a.Uses, localeArchive) {
		d.out.Locales = strings.Fields(d.content(e).locales)
	}
}

// compareLocales accepts a directory in place of a name in the archive, as the C library does.
func (c *comparison) compareLocales(want []string) drift.Difference {
	var here []string
	if e := c.at(localeArchive); len(want) > 0 && e.is(unix.S_IFREG) {
		here = strings.Fields(c.content(e).locales)
	}
	lacks := slices.DeleteFunc(slices.Clone(want), func(name string) bool {
		_, has := slices.BinarySearch(here, name)
		return has || c.at(filepath.Join(filepath.Dir(localeArchive), name)).is(unix.S_IFDIR)
	})
	if len(lacks) == 0 {
		return drift.Difference{}
	}
	const shown = 5
	id := strings.Join(lacks, " ")
	if len(lacks) > shown {
		lacks = append(lacks[:shown], phrase.Count(len(lacks)-shown, "other"))
	}
	return drift.Difference{Subject: localeArchive, Weight: drift.Likely, ID: id, Aspect: "names " + id,
		Fault: "lacks " + phrase.And(lacks) + ", which a database may use on " + c.holder + ": run locale-gen or localedef"}
}
