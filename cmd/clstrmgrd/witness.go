package main

import (
	"errors"
	"log/slog"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/witness"
	"github.com/holdfast-ha/holdfast/pkg/host"
)

// restrictWitness keeps the process small, and from running programs. It is not locked in memory, because no lease of
// its own could run out while it waits for a page.
func restrictWitness(log *slog.Logger) {
	runtime.GOMAXPROCS(1) // each processor has caches of its own
	debug.SetGCPercent(50)
	if err := host.ForbidPrograms(witness.ErrNoPrograms); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		log.Info("the kernel does not enforce that this witness runs no programs", "error", err)
	}
	go func() {
		for host.ShedProgram(mappedLimit) == nil {
			time.Sleep(shedEvery)
		}
	}()
}

const (
	// mappedLimit leaves 10 of a witness's 25 MiB for its data. An idle witness uses 13 MiB of the program.
	mappedLimit = 15 << 20
	shedEvery   = 250 * time.Millisecond
)
