package main

import (
	"errors"
	"log/slog"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

var errNoPrograms = errors.New("this node is a witness, which runs no programs")

// restrictWitness keeps the process small, and from running programs. It is not locked in memory, because no lease of
// its own could run out while it waits for a page.
func restrictWitness(log *slog.Logger) {
	runtime.GOMAXPROCS(1) // each processor has caches of its own
	debug.SetGCPercent(50)
	if err := host.ForbidPrograms(errNoPrograms); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		log.Info("the kernel does not enforce that this witness runs no programs", "error", err)
	}
	go staySmall()
}

const (
	// residentLimit leaves room below 25 MiB for what a request touches before the next look.
	residentLimit = 22 << 20
	lookEvery     = 250 * time.Millisecond
	freeEvery     = 10 * time.Second // a collection costs far more than the program's pages
)

// staySmall gives back the memory that is not in use, whenever the process has grown beyond residentLimit.
func staySmall() {
	var freed time.Time
	for ; ; time.Sleep(lookEvery) {
		size, err := host.ResidentSize()
		if err == nil && size > residentLimit {
			if time.Since(freed) >= freeEvery {
				debug.FreeOSMemory()
				freed = time.Now()
			}
			err = host.ShedProgram()
		}
		if err != nil {
			return // it is only larger
		}
	}
}
