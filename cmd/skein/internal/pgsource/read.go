package pgsource

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// Query reads rows of a table.
type Query struct {
	SQL string
	// Guards run first in the same transaction. No row leaves the server unless Check accepts their results.
	Guards []Statement
	Check  func([]*pgconn.Result) error
	// Unbounded means that the result is too large for the server to store. The table then stays locked while it is read.
	Unbounded bool
}

// Read visits a query's rows in text form, until visit returns false. A row is valid during its visit. Read must not
// run concurrently with other calls. It closes the connection unless it has read all rows.
func (c *Conn) Read(ctx context.Context, q Query, visit func([][]byte) bool) error {
	declare := []Statement{{SQL: "DECLARE c NO SCROLL CURSOR WITH HOLD FOR " + q.SQL}, {SQL: "COMMIT"}}
	end := "CLOSE c"
	if q.Unbounded {
		declare, end = []Statement{{SQL: "DECLARE c NO SCROLL CURSOR FOR " + q.SQL}}, "COMMIT"
	}
	results, err := c.transact(ctx, slices.Concat(q.Guards, declare)...)
	if err == nil {
		err = q.Check(results)
	}
	complete := false
	if err == nil {
		complete, err = c.fetch(ctx, end, visit)
	}
	if !complete {
		c.Close()
	}
	return err
}

// fetch executes the cursor c as a portal, because FETCH would store the rows once more. It then runs a last statement.
func (c *Conn) fetch(ctx context.Context, last string, visit func([][]byte) bool) (complete bool, _ error) {
	conn := c.conn.PgConn()
	// The first row loads the catalog's caches, which needs a snapshot. The transaction that may block then holds none.
	for _, most := range []uint32{1, 0} {
		conn.Frontend().Send(&pgproto3.Execute{Portal: "c", MaxRows: most})
		conn.Frontend().Send(&pgproto3.Sync{})
	}
	conn.Frontend().Send(&pgproto3.Query{String: last})
	stop := context.AfterFunc(ctx, func() { _ = conn.Conn().Close() })
	err := conn.Frontend().Flush()
	for ready := 0; err == nil && ready < 3; {
		var message pgproto3.BackendMessage
		message, err = conn.ReceiveMessage(context.Background())
		switch m := message.(type) {
		case *pgproto3.DataRow:
			if !visit(m.Values) {
				stop()
				return false, nil
			}
		case *pgproto3.ErrorResponse:
			err = pgconn.ErrorResponseToPgError(m)
		case *pgproto3.ReadyForQuery:
			ready++
		}
	}
	if !stop() {
		err = ctx.Err()
	}
	return err == nil, err
}
