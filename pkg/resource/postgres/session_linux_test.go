package postgres

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A restore of pg_dumpall --clean drops the database in which the cluster has its session. Cloning it needs the same.
func TestSessionGivesWayToStatementsOnItsDatabase(t *testing.T) {
	a, _ := realStandby(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	s := a.server()
	if res := a.Start(ctx, a.r); res.Status != executor.Running {
		t.Fatal(res)
	}
	for _, statements := range [][]string{{"create database clone template postgres"}, {`\c template1`, "drop database postgres", "create database postgres"}} {
		for _, err := s.Profile(ctx); err != nil; _, err = s.Profile(ctx) {
			if sleep.For(ctx, tick) != nil {
				t.Fatal(err)
			}
		}
		done := make(chan error, 1)
		go func() { done <- a.psql(statements...).Run() }()
		for len(done) == 0 && sleep.For(ctx, tick) == nil {
			_, _ = s.Profile(ctx) // it fails while the database is gone
		}
		if err := <-done; err != nil {
			t.Errorf("%v: %v", statements, err)
		}
	}
}

// REINDEX locks a catalog, so that no login ends. That is neither a failure nor a matter of pg_hba.conf.
func TestLoginThatWaitsIsNoRefusal(t *testing.T) {
	a, _ := realStandby(t)
	ctx := t.Context()
	if res := a.Start(ctx, a.r); res.Status != executor.Running {
		t.Fatal(res)
	}
	locker := a.psql()
	in, _ := locker.StdinPipe()
	out, _ := locker.StdoutPipe()
	if err := locker.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { in.Close(); _ = locker.Wait() }()
	_, _ = io.WriteString(in, "begin; reindex table pg_catalog.pg_class; select 1;\n")
	_, _ = out.Read(make([]byte, 1))
	err := a.server().Login(ctx)
	if risk := loginRisk(err, pgserver.Primary); err == nil || !risk.Critical || risk.Advice != problem.LoginsHang.Advice {
		t.Errorf("%v: %+v", err, risk)
	}
}
