package pgserver

import (
	"encoding/binary"
	"hash/crc32"
	"os"
	"strings"
	"testing"
)

const fuzzSegment, fuzzPage = 1 << 20, 1 << 10

// seedWAL returns the first pages of WAL file 1, with commits of these sizes.
func seedWAL(sizes ...int) (wal []byte) {
	order := binary.NativeEndian
	add := func(b byte, continues bool) {
		if len(wal)%fuzzPage == 0 {
			header := make([]byte, segmentHeader)
			order.PutUint64(header[8:], uint64(fuzzSegment+len(wal)))
			order.PutUint32(header[32:], fuzzSegment)
			order.PutUint32(header[36:], fuzzPage)
			if continues {
				order.PutUint16(header[2:], pageContinues)
			}
			if len(wal) > 0 {
				header = header[:pageHeader]
			}
			wal = append(wal, header...)
		}
		wal = append(wal, b)
	}
	previous := 0
	for _, size := range sizes {
		record := make([]byte, recordHeader+size)
		order.PutUint32(record, uint32(len(record)))
		order.PutUint64(record[8:], uint64(previous))
		record[17] = 1
		order.PutUint32(record[20:], crc32.Update(crc32.Checksum(record[recordHeader:], castagnoli), castagnoli, record[:20]))
		for i, b := range record {
			if add(b, i > 0); i == 0 {
				previous = fuzzSegment + len(wal) - 1
			}
		}
		wal = append(wal, make([]byte, -len(wal)&(recordAlign-1))...)
	}
	return wal
}

// fuzzCopy fills a data directory.
func fuzzCopy(t *testing.T, d Directory, wal []byte, history string, checkpoint uint64) {
	control := make([]byte, 52)
	binary.NativeEndian.PutUint64(control[32:], checkpoint)
	binary.NativeEndian.PutUint32(control[48:], 2)
	write(t, d.file("global/pg_control"), string(control))
	write(t, d.historyFile(2), history)
	write(t, d.file("pg_wal/000000020000000000000001"), string(wal))
	must(t, os.Truncate(d.file("pg_wal/000000020000000000000001"), fuzzSegment))
}

func TestSeedOfTheWALIsRead(t *testing.T) {
	d, seed := Directory(t.TempDir()), seedWAL(8, 3000, 16)
	fuzzCopy(t, d, seed, "1\t0/100000\n", fuzzSegment)
	if last, err := d.LastCommit(0); err != nil || last != (Point{2, LSN(fuzzSegment + len(seed))}) {
		t.Errorf("%v, %v", last, err)
	}
}

func FuzzWAL(f *testing.F) {
	whole, abandoned := seedWAL(8, 3000, 16), seedWAL(8, 3000)
	binary.NativeEndian.PutUint16(abandoned[fuzzPage+2:], pageAbandons)
	for _, wal := range [][]byte{whole, whole[:2000], abandoned, seedWAL(fuzzPage-segmentHeader-recordHeader, 8), nil} {
		for _, from := range []uint64{0, fuzzSegment, fuzzSegment + 72, 1<<64 - 1} {
			f.Add(wal, "1\t0/100000\tno recovery target specified\n", from, uint64(fuzzSegment))
		}
	}
	d := Directory(f.TempDir())
	f.Fuzz(func(t *testing.T, wal []byte, history string, from, checkpoint uint64) {
		fuzzCopy(t, d, wal, history, checkpoint)
		w, err := d.WAL()
		must(t, err)
		last := LSN(from)
		end, _ := w.Scan(last, func(r Record) bool {
			if r.End <= last {
				t.Fatalf("a record ends at %s, after one at %s", r.End, last)
			}
			last = r.End
			return true
		})
		if end != last {
			t.Errorf("the scan ends at %s, and its last record at %s", end, last)
		}
		_, _ = d.LastCommit(LSN(from))
		_, _ = w.surplus(parseHistory(3, history), LSN(from), Tail{})
		_ = w.CheckEnd(LSN(from))
	})
}

func FuzzTimelines(f *testing.F) {
	const history = "1\t0/3000100\tno recovery target specified\n\n2\t0/5000000\tat restore point \"x\"\n"
	for _, other := range []string{history, "", "# comment\n2 0/4000000", "1 0/0\n1 FFFFFFFF/FFFFFFFF\n4294967295 1/1", "x y\n0 0/1\n1 -1/2"} {
		f.Add(history, other, uint32(3), uint32(3), uint64(0x4000000))
		f.Add(other, history, uint32(0), uint32(4), uint64(0))
	}
	f.Fuzz(func(t *testing.T, ours, theirs string, timeline, theirTimeline uint32, at uint64) {
		a, b := parseHistory(timeline, ours), parseHistory(theirTimeline, theirs)
		if a.Timeline() != timeline {
			t.Errorf("%v is not on timeline %d", a, timeline)
		}
		for _, p := range a {
			if ParsePoint(p.String()) != p {
				t.Errorf("%v is not read back", p)
			}
		}
		if fork := a.forkFrom(b); !b.Reaches(endless, fork) {
			t.Errorf("%v leaves %v at %v, which that never reached", a, b, fork)
		}
		diagnose(position{timeline, LSN(at), at%2 == 0, fuzzSegment}, b, "")
	})
}

func FuzzSettings(f *testing.F) {
	for _, text := range []string{"", "port = 5433 # comment\nCluster_Name 'it''s \\' x'\n", strings.Repeat("include 'postgresql.conf'\n", 3),
		"include_dir '.'\ninclude_if_exists ''\n", "port = 'open\nfsync=\x00\xff\r\n", "primary_conninfo = 'host=db password=''a b'' user=x'\n",
		"unix_socket_directories = '\"/a, \"\"b\", ,/c'\nmax_connections = 99999999999999999999\n"} {
		f.Add(text, "-p 1 -c primary_conninfo='host=x' --fsync=off")
		f.Add(text, "")
	}
	data := openDir(f)
	f.Fuzz(func(t *testing.T, text, options string) {
		if strings.Contains(options, "config_file") {
			return
		}
		for name, value := range settingsIn(text) { // it reads only its own directory
			if strings.HasPrefix(name, "include") && (strings.Contains(value, "..") || strings.HasPrefix(value, "/")) {
				return
			}
		}
		write(t, data+"/postgresql.conf", text)
		write(t, data+"/"+AlteredFile, "port = 7\n")
		app := appIn(data)
		app.Params["start_opts"] = options
		l := Find(app, here)
		if l.Unread == nil && l.Files.Settings["port"] != "7" {
			t.Errorf("the file that is read last does not count: %q", l.Files.Settings)
		}
		if port := l.ParamsForRoot()["pgport"]; strings.ContainsAny(port, ";$`'\"\n") {
			t.Errorf("root would get the port %q", port)
		}
		_, _, _ = l.startOptions(), l.Overruled(), l.configuredLimits()
	})
}
