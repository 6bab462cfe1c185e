package pgclient

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"
)

// Table creates the table that Run fills, and Rows lists its content for Record.Missing.
const (
	Table = "create table confirmed (writer text, n bigint, primary key (writer, n))"
	Rows  = "select writer || '/' || n from confirmed"
)

const (
	pause = 20 * time.Millisecond
	// answerLimit makes the client reconnect when its server has vanished without closing the connection.
	answerLimit = time.Second
)

// Run inserts numbered rows into the server at the address until ctx ends, and asks it on a second connection whether it
// is a primary. It writes lines for Record.Add. No two runs may have the same name.
func Run(ctx context.Context, address, name string, out io.Writer) {
	var both sync.WaitGroup
	n := 0
	both.Go(func() {
		repeat(ctx, address, func(s *session, _ int) error {
			n++
			_, err := s.query(fmt.Sprintf("insert into confirmed values ('%s', %d)", name, n), answerLimit)
			if err == nil {
				fmt.Fprintln(out, confirmed, name, n, time.Now().UnixNano(), 0)
			}
			return err
		})
	})
	both.Go(func() {
		repeat(ctx, address, func(s *session, connection int) error {
			asked := time.Now()
			standby, err := s.query("select pg_is_in_recovery()", answerLimit)
			if standby == "f" {
				fmt.Fprintln(out, primary, name, connection, time.Now().UnixNano(), asked.UnixNano())
			}
			return err
		})
	})
	both.Wait()
}

// repeat calls step on one connection after another, which it numbers.
func repeat(ctx context.Context, address string, step func(s *session, connection int) error) {
	for connection := 1; ctx.Err() == nil; connection++ {
		s, err := connect(address)
		for err == nil && ctx.Err() == nil {
			if err = step(s, connection); errors.Is(err, errRefused) { // a standby refuses inserts until it is promoted
				err = nil
				time.Sleep(4 * pause)
			}
			time.Sleep(pause)
		}
		if s != nil {
			s.Close()
		}
		time.Sleep(4 * pause) // each attempt costs the server a process
	}
}
