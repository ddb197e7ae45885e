package programs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/cli/render"
)

type protocol string

const (
	flight   protocol = "flight"
	postgres protocol = "postgres"
	// duckDB is Flight with the settings of the Python package's skein.open().
	duckDB protocol = "duckdb"
)

var allClients = []protocol{flight, postgres, duckDB}

// session runs statements. The outcome of a script is that of its last statement.
type session interface {
	io.Closer
	run(ctx context.Context, sql string) (outcome, error)
}

// connect opens a session with the protocol's default settings.
func (p protocol) connect(t *testing.T, server *harness.DevServer) session {
	if p != postgres {
		c := harness.Dial(t, server.Flight)
		if p == duckDB {
			harness.MustExec(t, c, "SET skein.dialect = duckdb; SET skein.integer_division = off; SET skein.column_names = preserve")
		}
		return flightSession{c}
	}
	conn, err := pgconn.Connect(harness.Context(t), postgresURL(server))
	harness.NoError(t, err)
	return postgresSession{conn}
}

func postgresURL(server *harness.DevServer) string {
	return "postgresql://skein@" + server.Postgres + "/skein?sslmode=disable"
}

type flightSession struct{ *client.Client }

func (s flightSession) run(ctx context.Context, sql string) (out outcome, _ error) {
	result, err := s.Run(ctx, sql)
	if err != nil {
		return out, err
	}
	defer result.Close()
	if result.Schema() == nil {
		return outcome{Tag: fmt.Sprint("changed ", result.Affected())}, nil
	}
	for _, field := range result.Schema().Fields() {
		out.Columns = append(out.Columns, fmt.Sprint(field.Name, " ", field.Type))
	}
	for {
		batch, err := result.Next()
		if err != nil || batch == nil {
			return out, err
		}
		for i := range int(batch.NumRows()) {
			var row []string
			for _, column := range batch.Columns() {
				row = append(row, cellText(render.Cell(column, i)))
			}
			out.Rows = append(out.Rows, row)
		}
	}
}

type postgresSession struct{ conn *pgconn.PgConn }

func (s postgresSession) Close() error { return s.conn.Close(context.Background()) }

func (s postgresSession) run(ctx context.Context, sql string) (out outcome, err error) {
	results := s.conn.Exec(ctx, sql)
	for results.NextResult() {
		out, err = readResult(results.ResultReader())
	}
	if closing := results.Close(); !errors.Is(err, closing) {
		err = errors.Join(err, closing)
	}
	return out, err
}

func readResult(result *pgconn.ResultReader) (out outcome, _ error) {
	for _, field := range result.FieldDescriptions() {
		out.Columns = append(out.Columns, field.Name+" "+typeName(field.DataTypeOID))
	}
	for result.NextRow() {
		var row []string
		for _, value := range result.Values() {
			row = append(row, cellText(string(value), value != nil))
		}
		out.Rows = append(out.Rows, row)
	}
	tag, err := result.Close()
	out.Tag = tag.String()
	return out, err
}

var builtinTypes = pgtype.NewMap()

func typeName(oid uint32) string {
	const firstUserOID = 16384
	if oid >= firstUserOID {
		return "user-defined"
	}
	if known, ok := builtinTypes.TypeForOID(oid); ok {
		return known.Name
	}
	return fmt.Sprint(oid)
}
