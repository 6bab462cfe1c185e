package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unsafe"
)

// Each machine writes its activity to a shared disk, which the host reads against its own clock. That shows from
// outside how long a paused, cut-off or dying machine keeps running, and whether two ever run at once.
//
// The disk has a block for each slot. Machine N reports in slot 2N whether it has the service address, and its
// application writes to slot 2N + 1.

const (
	traceBlock = 4096
	traceEvery = 100 * time.Millisecond // a shorter interval would overload an emulated CPU
	slots      = 8
)

// stamp writes to a slot for as long as it runs: its identity, a counter, and whether the address is on an interface of
// this machine.
func stamp(disk, slot, address string) error {
	n, err := strconv.Atoi(slot)
	if err != nil || n < 0 || n >= slots {
		return fmt.Errorf("there is no slot %q", slot)
	}
	f, err := os.OpenFile(disk, os.O_RDWR|syscall.O_DIRECT, 0)
	if err != nil {
		return err
	}
	b := make([]byte, 2*traceBlock)
	b = b[(traceBlock-int(uintptr(unsafe.Pointer(&b[0]))%traceBlock))%traceBlock:][:traceBlock]
	binary.BigEndian.PutUint64(b, rand.Uint64()|1)
	for count := uint64(1); ; count++ {
		binary.BigEndian.PutUint64(b[8:], count)
		b[16] = 1
		if address != "" && !hasAddress(address) {
			b[16] = 0
		}
		if _, err := f.WriteAt(b, int64(n)*traceBlock); err != nil {
			return err
		}
		time.Sleep(traceEvery)
	}
}

func hasAddress(address string) bool {
	all, _ := net.InterfaceAddrs()
	return slices.ContainsFunc(all, func(a net.Addr) bool { return strings.HasPrefix(a.String(), address+"/") })
}

// A life is the time from the first to the last sign of one process, or of the address on one machine.
type life struct {
	node        int
	what        string
	id          uint64
	first, last time.Time
}

// watch reads the slots until it is told to stop, and maintains a file with all lives: node, subject, and first and
// last sign in seconds since 1970. If the application's slots are on a separate disk, its name follows the first after
// a comma.
func watch(disks, report string) error {
	var files []*os.File
	for d := range strings.SplitSeq(disks, ",") {
		f, err := os.Open(d)
		if err != nil {
			return err
		}
		files = append(files, f)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	var lives []*life
	current, counts := map[int]*life{}, map[int]uint64{}
	b := make([]byte, slots*traceBlock)
	var saved time.Time
	for ; ; time.Sleep(traceEvery / 4) {
		now := time.Now()
		for s := range slots {
			if _, err := files[s%2*(len(files)-1)].ReadAt(b[s*traceBlock:][:traceBlock], int64(s)*traceBlock); err != nil {
				return err
			}
			id, count, there := binary.BigEndian.Uint64(b[s*traceBlock:]), binary.BigEndian.Uint64(b[s*traceBlock+8:]), b[s*traceBlock+16] == 1
			if id == 0 || count == counts[s] && current[s] != nil && current[s].id == id {
				continue
			}
			counts[s] = count
			if !there {
				current[s] = nil
				continue
			}
			if current[s] == nil || current[s].id != id {
				current[s] = &life{node: s / 2, what: []string{"address", "writes"}[s%2], id: id, first: now}
				lives = append(lives, current[s])
			}
			current[s].last = now
		}
		ended := ctx.Err() != nil
		if ended || now.Sub(saved) > 100*time.Millisecond {
			saved = now
			if err := save(report, lives); err != nil || ended {
				return err
			}
		}
	}
}

func save(report string, lives []*life) error {
	var out strings.Builder
	for _, l := range lives {
		fmt.Fprintf(&out, "n%d %s %.3f %.3f\n", l.node, l.what, float64(l.first.UnixMilli())/1000, float64(l.last.UnixMilli())/1000)
	}
	if err := os.WriteFile(report+".new", []byte(out.String()), 0o644); err != nil {
		return err
	}
	return os.Rename(report+".new", report)
}
