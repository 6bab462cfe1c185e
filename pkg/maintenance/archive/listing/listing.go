package listing

import (
	"archive/tar"
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// ErrCut means that an archive has no end marker. A tar archive that was truncated between two files looks complete to
// most programs.
var ErrCut = errors.New("the archive has no end: it was cut off")

// errEmpty is needed because tar reports success even if everything was excluded.
var errEmpty = errors.New("there was nothing to read: all files are excluded")

// TarBlock is the unit of a tar archive.
const TarBlock = 512

// A Lister reads a stream and builds its list.
type Lister struct {
	hash hash.Hash
	buf  []byte
	line []byte
	emit func(line []byte) error
	note func(files int64)

	Watch func(*Entry) // may be nil
	// Begin is called before the content of each entry is read, and may return a destination for it. It may be nil.
	Begin func(attributes map[string][]byte) (io.WriterAt, error)

	Entries, Files, Bytes int64
}

// New returns a Lister. It calls emit with each line, and note with the number of files so far.
func New(emit func(line []byte) error, note func(files int64)) *Lister {
	return &Lister{hash: sha256.New(), buf: make([]byte, 256<<10), emit: emit, note: note}
}

func (l *Lister) add(e *Entry) error {
	l.Entries++
	if e.Kind == File || e.Kind == Sparse || e.Kind == Stream {
		l.Files++
		l.Bytes += e.Size
		l.note(l.Files)
	}
	if l.Watch != nil {
		l.Watch(e)
	}
	l.line = appendLine(l.line[:0], e)
	return l.emit(l.line)
}

// stream lists an opaque stream as a single entry.
func (l *Lister) stream(r io.Reader) error {
	l.hash.Reset()
	n, err := io.CopyBuffer(struct{ io.Writer }{l.hash}, struct{ io.Reader }{r}, l.buf)
	if err != nil {
		return err
	}
	return l.add(&Entry{Kind: Stream, Size: n, Digest: hex.EncodeToString(l.hash.Sum(nil))})
}

// tar lists a tar archive, which must have an end marker.
func (l *Lister) tar(r io.Reader) error {
	h := &headers{buf: bufio.NewReaderSize(r, 128<<10)}
	archive := tar.NewReader(h)
	for {
		h.prepare()
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return fmt.Errorf("the archive cannot be read after %d entries: %w", l.Entries, err)
		}
		if header.Typeflag == tar.TypeXGlobalHeader {
			continue
		}
		if err := l.member(header, archive); err != nil {
			return err
		}
	}
	if !h.end {
		return ErrCut
	}
	if l.Entries == 0 {
		return errEmpty
	}
	for {
		n, err := h.buf.Read(l.buf)
		if len(bytes.Trim(l.buf[:n], "\x00")) > 0 {
			return errors.New("the archive goes on after its end: programs that restore it would leave out the rest")
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

var kinds = map[byte]Kind{
	tar.TypeReg: File, tar.TypeCont: File, tar.TypeGNUSparse: File, tar.TypeDir: Directory, tar.TypeSymlink: Symlink, tar.TypeLink: Hardlink,
	tar.TypeChar: Character, tar.TypeBlock: Block, tar.TypeFifo: FIFO,
}

func (l *Lister) member(h *tar.Header, content io.Reader) error {
	values := attributes(h.PAXRecords)
	var to io.WriterAt
	if l.Begin != nil {
		var err error
		if to, err = l.Begin(values); err != nil {
			return err
		}
	}
	e := Entry{
		Kind: kinds[h.Typeflag], Mode: h.Mode & 0o7777, UID: h.Uid, GID: h.Gid, Size: h.Size, Modified: h.ModTime, Name: h.Name, Link: h.Linkname,
		Attributes: AttributeText(values),
	}
	switch e.Kind {
	case "":
		return fmt.Errorf("the archive has an entry of the unknown type %q: %s", h.Typeflag, h.Name)
	case File:
		l.hash.Reset()
		digest, size, sum := io.Writer(l.hash), h.Size, l.hash.Sum
		if to != nil {
			digest = io.MultiWriter(l.hash, io.NewOffsetWriter(to, 0))
		}
		if h.PAXRecords["GNU.sparse.major"] == strconv.Itoa(hideSparse) {
			e.Kind, e.Name = Sparse, h.PAXRecords["GNU.sparse.name"]
			full, err := strconv.ParseInt(h.PAXRecords["GNU.sparse.realsize"], 10, 64)
			if err != nil {
				return fmt.Errorf("%s: the size of a sparse file cannot be read: %w", e.Name, err)
			}
			holes := NewHoleDigest(l.hash)
			digest, e.Size, sum = &sparseContent{digest: holes, to: to, next: 1}, full, func([]byte) []byte { return holes.Sum(full) }
		}
		n, err := io.CopyBuffer(struct{ io.Writer }{digest}, struct{ io.Reader }{content}, l.buf)
		if err == nil && n != size {
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			return fmt.Errorf("the archive cannot be read at %s: %w", e.Name, err)
		}
		e.Digest = hex.EncodeToString(sum(nil))
	case Character, Block:
		e.Size = Device(h.Devmajor, h.Devminor)
	default:
		e.Size = 0
	}
	return l.add(&e)
}

// xattrPrefix is GNU tar's prefix for the record of an extended attribute.
const xattrPrefix = "SCHILY.xattr."

// attributes finds the extended attributes in an archive's records. ACLs are among them.
func attributes(records map[string]string) map[string][]byte {
	var found map[string][]byte
	add := func(name, value string) {
		if found == nil {
			found = map[string][]byte{}
		}
		found[name] = []byte(value)
	}
	for k, v := range records {
		if name, ok := strings.CutPrefix(k, xattrPrefix); ok {
			add(strings.NewReplacer("%3D", "=", "%25", "%").Replace(name), v)
		}
	}
	if label, ok := records["RHT.security.selinux"]; ok {
		add("security.selinux", label)
	}
	return found
}

// AttributeText formats attributes in the same way for an archive and for a file on disk.
func AttributeText(values map[string][]byte) string {
	if len(values) == 0 {
		return ""
	}
	var b strings.Builder
	for i, name := range slices.Sorted(maps.Keys(values)) {
		if i > 0 {
			b.WriteByte(',')
		}
		digest := sha256.Sum256(bytes.TrimSuffix(values[name], []byte{0})) // a security label may or may not end with a zero byte
		fmt.Fprintf(&b, "%s=%x", strings.NewReplacer(",", "%2C", "\t", "%09", "\n", "%0A").Replace(name), digest[:8])
	}
	return b.String()
}

// hideSparse is a version of the GNU sparse format that archive/tar does not know. It makes archive/tar return the data
// as stored, with no limit on the number of holes, instead of producing zeros for every hole, which would take minutes
// for a large file.
const hideSparse = 9

// headers intercepts an archive before archive/tar reads it.
type headers struct {
	buf  *bufio.Reader
	read int64
	end  bool // the end-of-archive block was seen
}

func (h *headers) Read(p []byte) (int, error) {
	n, err := h.buf.Read(p)
	h.read += int64(n)
	return n, err
}

// prepare inspects the headers of the next file before archive/tar does. The previous file's content has been read
// completely.
func (h *headers) prepare() {
	sparse := []byte("GNU.sparse.major=1\n")
	for at := int(-h.read & (TarBlock - 1)); ; {
		b, err := h.buf.Peek(at + TarBlock)
		if err != nil {
			return // archive/tar reports it
		}
		block := b[at:] // valid only until the next Peek, which may move the buffer
		kind := block[156]
		if h.end = block[0] == 0 && len(bytes.Trim(block, "\x00")) == 0; h.end || !strings.ContainsRune("xgLK", rune(kind)) {
			return
		}
		size, err := strconv.ParseInt(strings.Trim(string(block[124:136]), " \x00"), 8, 32)
		if err != nil || size < 0 {
			return
		}
		if b, err = h.buf.Peek(at + TarBlock + int(size)); err != nil {
			return
		}
		if body := b[at+TarBlock:]; kind == 'x' {
			if i := bytes.Index(body, sparse); i >= 0 {
				body[i+len(sparse)-2] = '0' + hideSparse
			}
		}
		at += TarBlock + (int(size)+TarBlock-1)&^(TarBlock-1)
	}
}

// sparseContent reads a sparse file as it is stored in an archive: the number of pieces, the position and length of
// each, and their data.
type sparseContent struct {
	digest *HoleDigest
	to     io.WriterAt // may be nil

	read   int64
	number []byte
	pieces []int64 // their count, then the position and length of each
	next   int     // the position of the next piece, in pieces
	left   int64   // bytes left in the current piece
	data   bool    // the map has been read
}

var errSparse = errors.New("the map of a sparse file cannot be read")

func (s *sparseContent) Write(p []byte) (int, error) {
	all := len(p)
	for len(p) > 0 && !s.data {
		c := p[0]
		p = p[1:]
		s.read++
		switch {
		case s.mapRead():
		case c != '\n':
			if s.number = append(s.number, c); len(s.number) > 20 {
				return 0, errSparse
			}
		default:
			n, err := strconv.ParseInt(string(s.number), 10, 64)
			if err != nil || n < 0 {
				return 0, errSparse
			}
			s.number = s.number[:0]
			s.pieces = append(s.pieces, n)
		}
		s.data = s.mapRead() && s.read%TarBlock == 0
	}
	for len(p) > 0 {
		for s.left == 0 {
			if s.next+1 >= len(s.pieces) {
				return 0, errSparse
			}
			if err := s.digest.SkipTo(s.pieces[s.next]); err != nil {
				return 0, err
			}
			s.left = s.pieces[s.next+1]
			s.next += 2
		}
		n := min(int64(len(p)), s.left)
		s.digest.Add(p[:n])
		if s.to != nil {
			if _, err := s.to.WriteAt(p[:n], s.pieces[s.next-2]+s.pieces[s.next-1]-s.left); err != nil {
				return 0, err
			}
		}
		p, s.left = p[n:], s.left-n
	}
	return all, nil
}

func (s *sparseContent) mapRead() bool {
	return len(s.pieces) > 0 && int64(len(s.pieces)) >= 1+2*s.pieces[0]
}

// A HoleDigest is the digest of a file that may have holes. It does not depend on how zeros are stored, because it
// covers only non-zero blocks of 512 bytes and their positions.
type HoleDigest struct {
	hash  hash.Hash
	at    int64  // where the next whole block begins
	part  []byte // a partial block
	inRun bool
}

// NewHoleDigest starts a digest.
func NewHoleDigest(h hash.Hash) *HoleDigest {
	h.Reset()
	return &HoleDigest{hash: h, part: make([]byte, 0, TarBlock)}
}

var zeros [TarBlock]byte

// Add appends data to the digest.
func (d *HoleDigest) Add(p []byte) {
	for len(p) > 0 {
		if len(d.part) == 0 && len(p) >= TarBlock {
			n := len(p) &^ (TarBlock - 1)
			d.blocks(p[:n])
			p = p[n:]
			continue
		}
		n := min(TarBlock-len(d.part), len(p))
		d.part = append(d.part, p[:n]...)
		if p = p[n:]; len(d.part) == TarBlock {
			d.blocks(d.part)
			d.part = d.part[:0]
		}
	}
}

// blocks adds whole blocks.
func (d *HoleDigest) blocks(p []byte) {
	for len(p) > 0 {
		n := 0
		for n < len(p) && !bytes.Equal(p[n:min(n+TarBlock, len(p))], zeros[:min(TarBlock, len(p)-n)]) {
			n = min(n+TarBlock, len(p))
		}
		if n == 0 {
			d.endRun()
			n = min(TarBlock, len(p))
		} else {
			if !d.inRun {
				d.mark()
				d.inRun = true
			}
			d.hash.Write(p[:n])
		}
		d.at += int64(n)
		p = p[n:]
	}
}

func (d *HoleDigest) mark() {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], uint64(d.at))
	d.hash.Write(b[:])
}

func (d *HoleDigest) endRun() {
	if d.inRun {
		d.mark()
		d.inRun = false
	}
}

// SkipTo skips a hole.
func (d *HoleDigest) SkipTo(at int64) error {
	hole := at - d.at - int64(len(d.part))
	if hole < 0 {
		return errSparse
	}
	if len(d.part) > 0 {
		n := min(hole, int64(TarBlock-len(d.part)))
		d.Add(zeros[:n])
		hole -= n
	}
	if whole := hole &^ (TarBlock - 1); whole > 0 {
		d.endRun()
		d.at += whole
		hole -= whole
	}
	d.Add(zeros[:hole])
	return nil
}

// Sum returns the digest of the file, given its final size.
func (d *HoleDigest) Sum(size int64) []byte {
	d.SkipTo(size) //nolint:errcheck // data beyond the size change the digest
	d.blocks(d.part)
	d.endRun()
	d.at = size
	d.mark()
	return d.hash.Sum(nil)
}

// List lists the whole stream.
func (l *Lister) List(r io.Reader, opaque bool) error {
	if opaque {
		return l.stream(r)
	}
	return l.tar(r)
}
