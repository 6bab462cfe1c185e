package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/simulate"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// runSimulation implements `clmgr simulate`, which shows what would happen. A file needs no cluster; --live uses the
// definition and state of the running cluster without changing it.
func runSimulation(ctx context.Context, s session.Simulation) int {
	if len(s.Live) > 0 {
		return simulateLive(ctx, s)
	}
	name, in := s.File, s.Stdin
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			fmt.Fprintf(s.Stderr, "ERROR: %v\n", err)
			return simulate.ExitUnusable
		}
		defer f.Close()
		in = f
	} else {
		name = "standard input"
	}
	return simulate.Command(name, in, s.JSON, s.Stdout, s.Stderr, s.Steps...)
}

func simulateLive(ctx context.Context, s session.Simulation) int {
	fail := func(err error, status int) int {
		fmt.Fprintf(s.Stderr, "ERROR: %v\n", err)
		return status
	}
	st, err := liveState(ctx, s.Client)
	if err != nil {
		return fail(err, 1)
	}
	votes, err := votesOf(ctx, s.Client)
	if err != nil {
		return fail(err, 1)
	}
	r, err := simulate.Live(st, time.Now().UTC(), s.Live, votes)
	if err != nil {
		return fail(err, simulate.ExitUnusable)
	}
	write := r.Text
	if s.JSON {
		write = func(out io.Writer) error { return r.JSON(out) }
	}
	if err := write(s.Stdout); err != nil {
		return fail(err, 1)
	}
	if !r.OK {
		return 1
	}
	return 0
}

// votesOf counts the votes as the node that was asked does.
func votesOf(ctx context.Context, c *client.Client) (*simulate.Votes, error) {
	st, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	return simulate.VotesOf(&st), nil
}

func liveState(ctx context.Context, c *client.Client) (*state.State, error) {
	raw, err := c.StateUpTo(ctx, state.Format)
	if err != nil {
		return nil, err
	}
	st, err := state.Decode(raw.Encoded)
	if err != nil {
		return nil, fmt.Errorf("could not read the state of the daemon; clmgr and the daemon may have different versions: %w", err)
	}
	return st, nil
}

// drill implements `clmgr test cluster`, which shows what the death of each node would do now.
func drill(ctx context.Context, c *client.Client) ([]simulate.Loss, error) {
	st, err := liveState(ctx, c)
	if err != nil {
		return nil, err
	}
	votes, err := votesOf(ctx, c)
	if err != nil {
		return nil, err
	}
	return simulate.Drill(st, time.Now().UTC(), votes)
}
