package e2e

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-adbc/go/adbc"
	adbcflight "github.com/apache/arrow-adbc/go/adbc/driver/flightsql"
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"google.golang.org/grpc"

	"skein/internal/cli/client"
)

func expectRows(t *testing.T, c *client.Client, statement string, want ...string) {
	t.Helper()
	if got, err := query(testContext(t), c, statement); err != nil || !slices.Equal(got, want) {
		t.Fatalf("%s: %q, %v, want %q", statement, got, err, want)
	}
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestTransactionsThroughFlightSQL(t *testing.T) {
	t.Parallel()
	server := startDev(t, ":memory:")
	other, ctx := dial(t, server.flight), testContext(t)

	t.Run("without a session", func(t *testing.T) {
		mustExec(t, other, "CREATE TABLE plain (id INT PRIMARY KEY)")
		c := sqlClient(t, server.flight)
		update := func(f func(context.Context, string, ...grpc.CallOption) (int64, error), sql string) {
			t.Helper()
			_, err := f(ctx, sql)
			noError(t, err)
		}
		tx, err := c.BeginTransaction(ctx)
		noError(t, err)
		update(tx.ExecuteUpdate, "INSERT INTO plain VALUES (1)")
		point, err := tx.BeginSavepoint(ctx, "point")
		noError(t, err)
		prepared, err := tx.Prepare(ctx, "INSERT INTO plain VALUES (2)")
		noError(t, err)
		_, err = prepared.ExecuteUpdate(ctx)
		noError(t, err)
		update(c.ExecuteUpdate, "INSERT INTO plain VALUES (3)")
		info, err := tx.Execute(ctx, "SELECT * FROM plain WHERE id < 3")
		noError(t, err)
		if rows, err := fetched(ctx, c, info); err != nil || rows != 2 {
			t.Errorf("the transaction reads %d of its rows, %v", rows, err)
		}
		expectRows(t, other, "SELECT id FROM plain", "3")
		noError(t, tx.RollbackSavepoint(ctx, point))
		noError(t, tx.ReleaseSavepoint(ctx, point))
		noError(t, tx.Commit(ctx))
		if _, err := prepared.ExecuteUpdate(ctx); codeOf(err) != "25P01" {
			t.Errorf("a statement of the ended transaction: %v", err)
		}
		expectRows(t, other, "SELECT id FROM plain ORDER BY id", "1", "3")
	})

	manual := func(conn adbc.Connection) error {
		return conn.(adbc.PostInitOptions).SetOption(adbc.OptionKeyAutoCommit, adbc.OptionValueDisabled)
	}
	header := func(value string) map[string]string {
		return map[string]string{adbcflight.OptionRPCCallHeaderPrefix + "skein-transactions": value}
	}
	t.Run("announced on request", func(t *testing.T) {
		for _, step := range []struct {
			setting string
			options map[string]string
			want    bool
		}{{"true", nil, true}, {"true", header("off"), false}, {"false", header("on"), true}, {"false", nil, false}} {
			mustExec(t, other, "CALL skein.set_setting('announce_transactions', '"+step.setting+"')")
			if err := manual(openADBC(t, server.flight, step.options)); (err == nil) != step.want {
				t.Errorf("%+v: %v", step, err)
			}
		}
	})

	t.Run("ADBC", func(t *testing.T) {
		conn := openADBC(t, server.flight, header("on"))
		noError(t, manual(conn))
		ingest := func(mode string, from, to int64) error {
			b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}, nil))
			for id := from; id < to; id++ {
				b.Field(0).(*array.Int64Builder).Append(id)
			}
			s, err := conn.NewStatement()
			noError(t, err)
			defer s.Close()
			noError(t, errors.Join(s.SetOption(adbc.OptionKeyIngestTargetTable, "loaded"), s.SetOption(adbc.OptionKeyIngestMode, mode), s.Bind(ctx, b.NewRecordBatch())))
			_, err = s.ExecuteUpdate(ctx)
			return err
		}
		noError(t, ingest(adbc.OptionValueIngestModeCreate, 0, 5))
		noError(t, conn.Rollback(ctx))
		noError(t, ingest(adbc.OptionValueIngestModeCreate, 0, 10))
		noError(t, ingest(adbc.OptionValueIngestModeAppend, 10, 100_000))
		remove := statement(t, conn, "DELETE FROM loaded WHERE id = (SELECT max(id) FROM loaded)")
		noError(t, remove.Prepare(ctx))
		run := func() {
			t.Helper()
			if n, err := remove.ExecuteUpdate(ctx); n != 1 || err != nil {
				t.Fatalf("%d rows, %v", n, err)
			}
		}
		run()
		expectRows(t, other, "SELECT count(*) FROM skein.tables WHERE table_name = 'loaded'", "0")
		noError(t, conn.Commit(ctx))
		run() // The handle is that of the transaction before.
		noError(t, ingest(adbc.OptionValueIngestModeReplace, 0, 1))
		noError(t, conn.Rollback(ctx))
		expectRows(t, other, "SELECT count(*), max(id) FROM loaded", "99999,99998")

		// SQL's COMMIT leaves the driver in a transaction.
		_, err := statement(t, conn, "COMMIT").ExecuteUpdate(ctx)
		noError(t, err)
		noError(t, ingest(adbc.OptionValueIngestModeAppend, 0, 1))
		run()
		noError(t, conn.Rollback(ctx))
		expectRows(t, other, "SELECT count(*), max(id) FROM loaded", "99999,99998")

		// After a failed commit, no call may commit by itself.
		run()
		mustExec(t, other, "ALTER TABLE loaded ADD COLUMN note TEXT")
		if err := conn.Commit(ctx); err == nil {
			t.Fatal("the commit has missed that the table was altered")
		}
		if err := ingest(adbc.OptionValueIngestModeAppend, 0, 1); err == nil {
			t.Error("an ingest has run after the failed commit")
		}
		expectRows(t, other, "SELECT count(*) FROM loaded", "99999")
	})

	t.Run("cancelled", func(t *testing.T) {
		gone := dial(t, server.flight)
		mustExec(t, gone, "CREATE TABLE held AS SELECT 1 AS n")
		mustExec(t, gone, "BEGIN; UPDATE held SET n = 2")
		ids, err := query(ctx, other, "SELECT transaction_id FROM skein.transactions WHERE state = 'idle' AND rows_written = 1")
		if err != nil || len(ids) != 1 {
			t.Fatal(ids, err)
		}
		mustExec(t, other, "CALL skein.cancel_query('"+ids[0]+"')")
		mustExec(t, other, "UPDATE held SET n = n + 10")
		if _, err := query(ctx, gone, "SELECT 1"); codeOf(err) != "57014" {
			t.Errorf("the next statement: %v", err)
		}
		expectRows(t, other, "SELECT n FROM held", "11")
	})

	t.Run("executemany is atomic", func(t *testing.T) {
		mustExec(t, other, "CREATE TABLE many AS SELECT 60 AS n")
		s := statement(t, openADBC(t, server.flight, nil), "UPDATE many SET n = n / CAST(? AS INT)")
		noError(t, s.Prepare(ctx))
		for divisors, fails := range map[string]bool{`[{"d": 2}, {"d": 3}]`: false, `[{"d": 5}, {"d": 0}]`: true} {
			sets, _, err := array.RecordFromJSON(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{{Name: "d", Type: arrow.PrimitiveTypes.Int32}}, nil), strings.NewReader(divisors))
			noError(t, err)
			noError(t, s.Bind(ctx, sets))
			if _, err := s.ExecuteUpdate(ctx); (err != nil) != fails {
				t.Errorf("%s: %v", divisors, err)
			}
		}
		expectRows(t, other, "SELECT n FROM many", "10")
	})
}

func TestNothingCommitsByItselfAfterATransactionIsLost(t *testing.T) {
	t.Parallel()
	data, address, ctx := t.TempDir(), freePorts(t, 1)[0], testContext(t)
	server, conn := startDev(t, data, "--flight", address), dial(t, address)
	mustExec(t, conn, "CREATE TABLE t (id INT)")
	asking := map[string]string{adbcflight.OptionRPCCallHeaderPrefix + "skein-transactions": "on"}
	bySQL, byDriver, unaware := openADBC(t, address, nil), openADBC(t, address, asking), openADBC(t, address, asking)
	run := func(c adbc.Connection, sql string) error {
		rows, _, err := statement(t, c, sql).ExecuteQuery(ctx)
		if err == nil {
			rows.Release()
		}
		return err
	}
	noError(t, run(bySQL, "BEGIN"))
	for _, c := range []adbc.Connection{byDriver, unaware} {
		noError(t, c.(adbc.PostInitOptions).SetOption(adbc.OptionKeyAutoCommit, adbc.OptionValueDisabled))
	}
	const insert = "INSERT INTO t VALUES (1)"
	expect := func(err error, code string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), "SQLSTATE "+code) {
			t.Fatalf("%v, want %s", err, code)
		}
	}
	noError(t, errors.Join(run(bySQL, insert), run(byDriver, insert)))

	server.stop()
	startDev(t, data, "--flight", address)
	reconnected := func(f func() error) (err error) {
		eventually(t, "a connection", func(context.Context) error {
			if err = f(); err != nil && !strings.Contains(err.Error(), "SQLSTATE") {
				return err
			}
			return nil
		})
		return err
	}
	expect(reconnected(func() error { return run(bySQL, insert) }), "57P05")
	expect(run(bySQL, insert), "25P02")
	expect(run(bySQL, "COMMIT"), "40001")

	expect(reconnected(func() error { return run(byDriver, insert) }), "57P05")
	noError(t, byDriver.Rollback(ctx))
	noError(t, errors.Join(run(byDriver, insert), byDriver.Rollback(ctx)))

	eventually(t, "a rollback", unaware.Rollback)
	expect(run(unaware, insert), "57P05")
	noError(t, errors.Join(unaware.Rollback(ctx), run(unaware, "INSERT INTO t VALUES (2)"), unaware.Commit(ctx)))
	expectRows(t, dial(t, address), "SELECT id FROM t", "2")
}
