package stores

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// A rig acts as node n1, and has three real keepers behind a fake of the daemons.
type rig struct {
	*members
	t      *testing.T
	dir    string
	down   sync.Map       // the keepers that are down
	visits sync.WaitGroup // requests in progress
}

var conf = catalog.Subject{Job: "conf", Of: "n1"}

func ref(number uint64) catalog.Ref { return catalog.Ref{Subject: conf, Number: number} }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %q", err, text)
	}
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, dir: t.TempDir()}
	r.members = &members{Store: "/backup", Keepers: []string{"n1", "n2", "n3"}, Socket: r.dir + "/s", life: t.Context()}
	must(t, os.Mkdir(r.dir+"/files", 0o755))
	must(t, os.WriteFile(r.dir+"/files/a", bytes.Repeat([]byte("content\n"), 100_000), 0o644))
	l, err := net.Listen("unix", r.Socket)
	must(t, err)
	r.visits.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			r.visits.Go(func() { r.serve(c) })
		}
	})
	context.AfterFunc(t.Context(), func() { l.Close() })
	t.Cleanup(r.visits.Wait)
	return r
}

func (r *rig) serve(c net.Conn) {
	defer c.Close()
	route, _ := catalog.ReadRoute(c)
	if _, down := r.down.Load(route.Keeper); down {
		_ = catalog.Refuse(c, errors.New("it is down"))
		_, _ = io.Copy(io.Discard, c)
		return
	}
	open := func() (*archive.Store, error) { return archive.Create(r.life, r.dir+"/"+route.Keeper, "c") }
	_ = Keeper{From: "n1", Open: open, Yield: func() {}}.Serve(r.life, c, c)
}

func (r *rig) take() catalog.Image {
	r.t.Helper()
	i, err := r.Take(r.life, catalog.About{Subject: conf}, archive.Files{Root: r.dir + "/files"}, archive.Options{})
	must(r.t, err)
	return i
}

// has checks which complete images the keepers list.
func (r *rig) has(want string) {
	r.t.Helper()
	images, _ := r.List("")
	var got []string
	for _, i := range images {
		if i.State != backup.Incomplete {
			got = append(got, fmt.Sprint(i.Number, " ", i.State, " on ", i.Keepers[0]))
		}
	}
	if strings.Join(got, ", ") != want {
		r.t.Errorf("got %q, want %q", got, want)
	}
}

func TestStoreWithKeeperDown(t *testing.T) {
	r := newRig(t)
	r.take()
	r.down.Store("n2", true)
	r.take()
	_, err := r.Read(ref(1))
	wantError(t, err, "none of the nodes that answer has the image conf/n1/1 (node n2: it is down)")
	r.down.Store("n3", true)
	wantError(t, r.CheckRoom(conf), "no node can keep the image: node n2: it is down; node n3: it is down")
	r.down.Clear()
	r.take()
	r.has("1 good on n2, 2 good on n3, 3 good on n2")
	r.take()
	_, _, err = r.Prune(conf, 1)
	must(t, err)
	r.has("1 good on n2, 2 good on n3, 4 good on n2") // each keeper's first and newest
}

func TestCopies(t *testing.T) {
	r := newRig(t)
	r.Copies = 2
	r.take()
	r.has("1 good on n2, 1 good on n3")
	must(t, os.Truncate(r.dir+"/n2/conf/n1/1/image.tar", 4096))
	if i, err := r.Check(r.life, ref(1), archive.Options{}); err == nil || i.State != backup.Damaged || i.Keepers[0] != "n2" {
		t.Errorf("%+v, %v", i, err)
	}
	_, err := archive.Prove(r.life, r, ref(1), t.TempDir(), catalog.Restoring{})
	must(t, err)
	r.has("1 damaged on n2, 1 proven on n3")
	r.take()
	must(t, r.Delete(ref(2)))
	r.down.Store("n3", true)
	if i := r.take(); i.Reason != "only 1 of 2 copies: node n3: it is down" {
		t.Error(i.Reason)
	}
	r.down.Clear()
	r.has("1 damaged on n2, 1 proven on n3, 3 good on n2")
}

// Two keepers that were never up together may assign the same number. No command then guesses which image is meant.
func TestAmbiguousImageNameIsRefused(t *testing.T) {
	r := newRig(t)
	for _, keeper := range []string{"n2", "n3"} {
		r.Keepers = []string{keeper}
		must(t, os.WriteFile(r.dir+"/files/b", []byte(keeper), 0o644))
		r.take()
	}
	r.Keepers, r.Above = []string{"n2", "n3"}, 7
	wantError(t, r.Delete(ref(1)), "different images")
	r.take()
	r.has("1 good on n2, 1 good on n3, 8 good on n2")
}

func TestKeeperRefusesBadRequests(t *testing.T) {
	r := newRig(t)
	first := r.take()
	wantError(t, r.copyTo(r.life, "n2", first, nil), "no number is free")
	changed := first
	changed.Sum.Checksum++
	wantError(t, r.copyTo(r.life, "n3", changed, nil), "was not read back as it was written")
	broken := archive.Command{Path: "sh", Args: []string{"-c", "head -c 1000000 /dev/zero; exit 3"}}
	_, err := r.Take(r.life, catalog.About{Subject: conf}, broken, archive.Options{Opaque: true})
	wantError(t, err, "exit status 3")
	outside := catalog.Subject{Job: "..", Of: "n3"}
	for _, op := range []op{opRoom, opCount, opPut, opRead, opPrune, opCheck, opKeep, opDelete, opPutRescue, opGetRescue} {
		q := request{Op: op, Ref: catalog.Ref{Subject: outside, Number: 1}, Rescue: archive.Rescue{Node: "n1", Kind: "/../x"}}
		q.Image.Subject = outside
		_, err := r.askWithin(answerLimit, []string{"n2"}, q)
		wantError(t, err, "cannot be the name")
	}
	r.has("1 good on n2")
}

func TestRescueFiles(t *testing.T) {
	r, iso := newRig(t), archive.Rescue{Node: "n1", Kind: "iso"}
	where, err := r.PutRescue(iso, func() io.Reader { return strings.NewReader("an ISO") })
	if files, _ := filepath.Glob(r.dir + "/*/rescue/*"); where != "n2,n3:/backup/rescue/n1.iso" || len(files) != 4 {
		t.Fatal(where, files, err)
	}
	r.down.Store("n2", true)
	f, err := r.OpenRescue(iso)
	must(t, err)
	defer f.Close()
	if text, err := io.ReadAll(f); string(text) != "an ISO" || err != nil {
		t.Errorf("%q, %v", text, err)
	}
}

func TestTruncatedStreamReturnsError(t *testing.T) {
	var stream bytes.Buffer
	must(t, Send(&stream, &archive.Reading{List: strings.NewReader("list"), Packed: strings.NewReader("content")}))
	for n := range stream.Len() + 1 {
		var content []byte
		r, err := Receive(bytes.NewReader(stream.Bytes()[:n]))
		if err == nil {
			content, err = io.ReadAll(r.Packed)
		}
		if whole := n == stream.Len(); whole != (err == nil) || whole && string(content) != "content" {
			t.Errorf("%d bytes: %q, %v", n, content, err)
		}
	}
}
