package txn

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/stmtstate"
	"skein/sqlstate"
)

func TestACommitOfUnknownOutcomeIsNotReportedAsRolledBack(t *testing.T) {
	f := newFixture(t)
	f.change(func(table *catalog.Table) { table.Tablets[0].ID = 4 }) // The primary must not have the id of the meta group.
	f.table = f.manager.cluster.Current().Tables()[0]
	for _, w := range f.fakes.Workers {
		w.OnTransact = func(r *pb.TransactRequest) (*pb.TransactResponse, error) {
			switch r.GetStep() {
			case pb.TransactRequest_COMMIT:
				return nil, flightproto.WithReason(flightproto.NoReason, sqlstate.New(sqlstate.UnknownTxnOutcome, "the tablet has forgotten the outcome"))
			case pb.TransactRequest_ABORT:
				t.Errorf("tablet %d is told to abort", r.GetTabletId())
			}
			return &pb.TransactResponse{Outcome: pb.TransactResponse_PREPARED}, nil
		}
	}
	var log bytes.Buffer
	must(t, f.insert(1, 2, 3, 4, 5, 6, 7, 8))
	must(t, f.write(func(ctx context.Context) error {
		f.tx.Outcomes.Record(ctx, slog.New(slog.NewTextHandler(&log, nil)), "ann", slog.Int("statement", 1))
		return nil
	}))
	err := f.tx.Commit(t.Context(), stmtstate.None)
	if mustFail(t, err, sqlstate.UnknownTxnOutcome); retry.CanRerun(err) || !f.tx.Ended() {
		t.Errorf("it may run again: %t, ended: %t", retry.CanRerun(err), f.tx.Ended())
	}
	if text := log.String(); strings.Count(text, "outcome=") != 1 || !strings.Contains(text, "outcome=unknown") {
		t.Errorf("the audit log says %s", text)
	}
}

func TestATableWhoseLockWasLostIsRefused(t *testing.T) {
	f := newFixture(t)
	must(t, f.write(func(ctx context.Context) error {
		return f.tx.LockTables(ctx, []*catalog.Table{f.table}, func(locks []*TableLock) error {
			locked := *f.table
			locked.Lock = &catalog.WriteLock{Epoch: 2, Holder: f.tx.ID()}
			locks[0] = &TableLock{Table: &locked, Release: func(bool) {}}
			return nil
		})
	}))
	must(t, f.tx.Catalog.use(f.table))
	f.change(func(table *catalog.Table) { table.Version++ })
	mustFail(t, f.tx.Catalog.use(f.table), sqlstate.SerializationFailure)
}

func TestASavepointBeyondTheLimitKeepsTheTransaction(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	must(t, f.insert(1))
	for range maxSavepoints {
		must(t, f.tx.Savepoint(ctx, stmtstate.None, "s"))
	}
	mustFail(t, f.tx.Savepoint(ctx, stmtstate.None, "s"), sqlstate.ProgramLimitExceeded)
	must(t, f.tx.Release(ctx, stmtstate.None, "s"))
	must(t, f.tx.Savepoint(ctx, stmtstate.None, "s"))
	if rows := f.buffered(); len(rows) != 1 {
		t.Errorf("the rows are %v", rows)
	}
}
