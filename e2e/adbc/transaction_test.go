package adbc

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/apache/arrow-adbc/go/adbc"
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/e2e/adbc/internal/driver"

	"skein/e2e/internal/harness"
)

func TestTransactionsThroughADBC(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	other, ctx := harness.Dial(t, server.Flight), harness.Context(t)

	manual := func(conn adbc.Connection) error {
		return conn.(adbc.PostInitOptions).SetOption(adbc.OptionKeyAutoCommit, adbc.OptionValueDisabled)
	}
	header := func(value string) map[string]string {
		return map[string]string{driver.OptionRPCCallHeaderPrefix + "skein-transactions": value}
	}
	t.Run("announced on request", func(t *testing.T) {
		for _, step := range []struct {
			setting string
			options map[string]string
			want    bool
		}{{"true", nil, true}, {"true", header("off"), false}, {"false", header("on"), true}, {"false", nil, false}} {
			harness.MustExec(t, other, "CALL skein.set_setting('announce_transactions', '"+step.setting+"')")
			if err := manual(openADBC(t, server.Flight, step.options)); (err == nil) != step.want {
				t.Errorf("%+v: %v", step, err)
			}
		}
	})

	t.Run("ADBC", func(t *testing.T) {
		conn := openADBC(t, server.Flight, header("on"))
		harness.NoError(t, manual(conn))
		ingest := func(mode string, from, to int64) error {
			b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.PrimitiveTypes.Int64}}, nil))
			for id := from; id < to; id++ {
				b.Field(0).(*array.Int64Builder).Append(id)
			}
			s, err := conn.NewStatement()
			harness.NoError(t, err)
			defer s.Close()
			harness.NoError(t, errors.Join(s.SetOption(adbc.OptionKeyIngestTargetTable, "loaded"), s.SetOption(adbc.OptionKeyIngestMode, mode), s.Bind(ctx, b.NewRecordBatch())))
			_, err = s.ExecuteUpdate(ctx)
			return err
		}
		harness.NoError(t, ingest(adbc.OptionValueIngestModeCreate, 0, 5))
		harness.NoError(t, conn.Rollback(ctx))
		harness.NoError(t, ingest(adbc.OptionValueIngestModeCreate, 0, 10))
		harness.NoError(t, ingest(adbc.OptionValueIngestModeAppend, 10, 100_000))
		remove := statement(t, conn, "DELETE FROM loaded WHERE id = (SELECT max(id) FROM loaded)")
		harness.NoError(t, remove.Prepare(ctx))
		run := func() {
			t.Helper()
			if n, err := remove.ExecuteUpdate(ctx); n != 1 || err != nil {
				t.Fatalf("%d rows, %v", n, err)
			}
		}
		run()
		harness.ExpectRows(t, other, "SELECT count(*) FROM skein.tables WHERE table_name = 'loaded'", "0")
		harness.NoError(t, conn.Commit(ctx))
		run() // The handle is that of the transaction before.
		harness.NoError(t, ingest(adbc.OptionValueIngestModeReplace, 0, 1))
		harness.NoError(t, conn.Rollback(ctx))
		harness.ExpectRows(t, other, "SELECT count(*), max(id) FROM loaded", "99999,99998")

		// SQL's COMMIT leaves the driver in a transaction.
		_, err := statement(t, conn, "COMMIT").ExecuteUpdate(ctx)
		harness.NoError(t, err)
		harness.NoError(t, ingest(adbc.OptionValueIngestModeAppend, 0, 1))
		run()
		harness.NoError(t, conn.Rollback(ctx))
		harness.ExpectRows(t, other, "SELECT count(*), max(id) FROM loaded", "99999,99998")

		// After a failed commit, no call may commit by itself.
		run()
		harness.MustExec(t, other, "ALTER TABLE loaded ADD COLUMN note TEXT")
		if err := conn.Commit(ctx); err == nil {
			t.Fatal("the commit has missed that the table was altered")
		}
		if err := ingest(adbc.OptionValueIngestModeAppend, 0, 1); err == nil {
			t.Error("an ingest has run after the failed commit")
		}
		harness.ExpectRows(t, other, "SELECT count(*) FROM loaded", "99999")
	})

	t.Run("executemany is atomic", func(t *testing.T) {
		harness.MustExec(t, other, "CREATE TABLE many AS SELECT 60 AS n")
		s := statement(t, openADBC(t, server.Flight, nil), "UPDATE many SET n = n / CAST(? AS INT)")
		harness.NoError(t, s.Prepare(ctx))
		for divisors, fails := range map[string]bool{`[{"d": 2}, {"d": 3}]`: false, `[{"d": 5}, {"d": 0}]`: true} {
			sets, _, err := array.RecordFromJSON(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{{Name: "d", Type: arrow.PrimitiveTypes.Int32}}, nil), strings.NewReader(divisors))
			harness.NoError(t, err)
			harness.NoError(t, s.Bind(ctx, sets))
			if _, err := s.ExecuteUpdate(ctx); (err != nil) != fails {
				t.Errorf("%s: %v", divisors, err)
			}
		}
		harness.ExpectRows(t, other, "SELECT n FROM many", "10")
	})
}

func TestNothingCommitsByItselfAfterATransactionIsLost(t *testing.T) {
	t.Parallel()
	data, address, ctx := t.TempDir(), harness.FreePorts(t, 1)[0], harness.Context(t)
	server, conn := harness.StartDev(t, data, "--flight", address), harness.Dial(t, address)
	harness.MustExec(t, conn, "CREATE TABLE t (id INT)")
	asking := map[string]string{driver.OptionRPCCallHeaderPrefix + "skein-transactions": "on"}
	bySQL, byDriver, unaware := openADBC(t, address, nil), openADBC(t, address, asking), openADBC(t, address, asking)
	run := func(c adbc.Connection, sql string) error {
		rows, _, err := statement(t, c, sql).ExecuteQuery(ctx)
		if err == nil {
			rows.Release()
		}
		return err
	}
	harness.NoError(t, run(bySQL, "BEGIN"))
	for _, c := range []adbc.Connection{byDriver, unaware} {
		harness.NoError(t, c.(adbc.PostInitOptions).SetOption(adbc.OptionKeyAutoCommit, adbc.OptionValueDisabled))
	}
	const insert = "INSERT INTO t VALUES (1)"
	expect := func(err error, code string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), "SQLSTATE "+code) {
			t.Fatalf("%v, want %s", err, code)
		}
	}
	harness.NoError(t, errors.Join(run(bySQL, insert), run(byDriver, insert)))

	server.Stop()
	harness.StartDev(t, data, "--flight", address)
	reconnected := func(f func() error) (err error) {
		harness.Eventually(t, "a connection", func(context.Context) error {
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
	harness.NoError(t, byDriver.Rollback(ctx))
	harness.NoError(t, errors.Join(run(byDriver, insert), byDriver.Rollback(ctx)))

	harness.Eventually(t, "a rollback", unaware.Rollback)
	expect(run(unaware, insert), "57P05")
	harness.NoError(t, errors.Join(unaware.Rollback(ctx), run(unaware, "INSERT INTO t VALUES (2)"), unaware.Commit(ctx)))
	harness.ExpectRows(t, harness.Dial(t, address), "SELECT id FROM t", "2")
}
