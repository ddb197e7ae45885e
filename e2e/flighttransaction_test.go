package e2e

import (
	"context"
	"testing"

	"google.golang.org/grpc"

	"skein/e2e/internal/harness"
)

func TestTransactionsThroughFlightSQL(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	other, ctx := harness.Dial(t, server.Flight), harness.Context(t)

	t.Run("without a session", func(t *testing.T) {
		harness.MustExec(t, other, "CREATE TABLE plain (id INT PRIMARY KEY)")
		c := sqlClient(t, server.Flight)
		update := func(f func(context.Context, string, ...grpc.CallOption) (int64, error), sql string) {
			t.Helper()
			_, err := f(ctx, sql)
			harness.NoError(t, err)
		}
		tx, err := c.BeginTransaction(ctx)
		harness.NoError(t, err)
		update(tx.ExecuteUpdate, "INSERT INTO plain VALUES (1)")
		point, err := tx.BeginSavepoint(ctx, "point")
		harness.NoError(t, err)
		prepared, err := tx.Prepare(ctx, "INSERT INTO plain VALUES (2)")
		harness.NoError(t, err)
		_, err = prepared.ExecuteUpdate(ctx)
		harness.NoError(t, err)
		update(c.ExecuteUpdate, "INSERT INTO plain VALUES (3)")
		info, err := tx.Execute(ctx, "SELECT * FROM plain WHERE id < 3")
		harness.NoError(t, err)
		if rows, err := fetched(ctx, c, info); err != nil || rows != 2 {
			t.Errorf("the transaction reads %d of its rows, %v", rows, err)
		}
		harness.ExpectRows(t, other, "SELECT id FROM plain", "3")
		harness.NoError(t, tx.RollbackSavepoint(ctx, point))
		harness.NoError(t, tx.ReleaseSavepoint(ctx, point))
		harness.NoError(t, tx.Commit(ctx))
		if _, err := prepared.ExecuteUpdate(ctx); harness.SQLState(err) != "25P01" {
			t.Errorf("a statement of the ended transaction: %v", err)
		}
		harness.ExpectRows(t, other, "SELECT id FROM plain ORDER BY id", "1", "3")
	})

	t.Run("cancelled", func(t *testing.T) {
		gone := harness.Dial(t, server.Flight)
		harness.MustExec(t, gone, "CREATE TABLE held AS SELECT 1 AS n")
		harness.MustExec(t, gone, "BEGIN; UPDATE held SET n = 2")
		ids, err := harness.Query(ctx, other, "SELECT transaction_id FROM skein.transactions WHERE state = 'idle' AND rows_written = 1")
		if err != nil || len(ids) != 1 {
			t.Fatal(ids, err)
		}
		harness.MustExec(t, other, "CALL skein.cancel_query('"+ids[0]+"')")
		harness.MustExec(t, other, "UPDATE held SET n = n + 10")
		if _, err := harness.Query(ctx, gone, "SELECT 1"); harness.SQLState(err) != "57014" {
			t.Errorf("the next statement: %v", err)
		}
		harness.ExpectRows(t, other, "SELECT n FROM held", "11")
	})
}
