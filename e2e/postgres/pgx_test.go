package postgres

import (
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	_ "github.com/jackc/pgx/v5/stdlib"

	"skein/e2e/internal/harness"
)

// goose has a field for each column of gooseColumns.
type goose struct {
	ID     int64
	Name   *string
	Ringed bool
	Eggs   int16
	Weight float64
	Price  float64
	Photo  []byte
	Born   time.Time
	Seen   time.Time
	Flight pgtype.Interval
	Ring   pgtype.UUID
	Stops  []int32
	Tags   []string
}

const gooseColumns = `id bigint PRIMARY KEY, name text, ringed boolean, eggs smallint, weight double precision, price numeric(8, 2),
	photo bytea, born date, seen timestamptz, flight interval, ring uuid, stops integer[], tags text[]`

func newGoose(id int64) goose {
	name := "it's a \\ 🪿"
	return goose{
		id, &name, true, -3, 0.1, 12.25, []byte{0, 255}, time.Date(1999, 12, 31, 0, 0, 0, 0, time.UTC), time.Unix(1_700_000_000, 123_456_000),
		pgtype.Interval{Months: 14, Days: -2, Microseconds: 5, Valid: true}, pgtype.UUID{Bytes: [16]byte{1, 15: 255}, Valid: true}, []int32{1, 2}, []string{"a,b", ""},
	}
}

func (g goose) values() []any {
	return []any{g.ID, g.Name, g.Ringed, g.Eggs, g.Weight, g.Price, g.Photo, g.Born, g.Seen, g.Flight, g.Ring, g.Stops, g.Tags}
}

func expectGeese(t *testing.T, conn *pgx.Conn, table string, from int64, want ...goose) {
	t.Helper()
	rows, _ := conn.Query(harness.Context(t), "SELECT * FROM "+table+" WHERE id >= $1 ORDER BY id LIMIT $2", from, 10)
	got, err := pgx.CollectRows(rows, pgx.RowToStructByName[goose])
	harness.NoError(t, err)
	if difference := cmp.Diff(want, got); difference != "" {
		t.Error(difference)
	}
}

func TestPgx(t *testing.T) {
	t.Parallel()
	s := start(t)
	for _, mode := range []string{"cache_statement", "cache_describe", "describe_exec", "exec", "simple_protocol"} {
		t.Run(mode, func(t *testing.T) {
			ctx, conn := harness.Context(t), s.connect(t, "default_query_exec_mode="+mode, "timezone=Asia/Kolkata")
			harness.NoError(t, conn.Ping(ctx))
			mustExec(t, conn, fmt.Sprintf("CREATE TABLE %s (%s)", mode, gooseColumns))
			insert := "INSERT INTO " + mode + " VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13)"
			nameless := newGoose(2)
			nameless.Name, nameless.Photo, nameless.Stops, nameless.Tags = nil, nil, nil, []string{}
			batch := func(geese ...goose) error {
				var b pgx.Batch
				for _, g := range geese {
					b.Queue(insert, g.values()...)
				}
				return conn.SendBatch(ctx, &b).Close()
			}
			harness.NoError(t, batch(newGoose(1), nameless))
			expectCode(t, batch(newGoose(3), newGoose(1), newGoose(4)), "23505")

			harness.NoError(t, pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{IsoLevel: pgx.RepeatableRead}, func(tx pgx.Tx) error {
				expectCode(t, pgx.BeginFunc(ctx, tx, func(nested pgx.Tx) error {
					_, err := nested.Exec(ctx, insert, nameless.values()...)
					return err
				}), "23505")
				tag, err := tx.Exec(ctx, insert, newGoose(5).values()...)
				if err == nil && tag.String() != "INSERT 0 1" {
					t.Errorf("the tag is %s", tag)
				}
				return err
			}))
			expectGeese(t, conn, mode, 0, newGoose(1), nameless, newGoose(5))
		})
	}
	t.Run("CopyFrom", func(t *testing.T) {
		ctx, conn := harness.Context(t), s.connect(t)
		mustExec(t, conn, "CREATE TABLE copied ("+gooseColumns+")")
		columns := strings.Fields("id name ringed eggs weight price photo born seen flight ring stops tags")
		copyFrom := func(failAt int) (int64, error) {
			return conn.CopyFrom(ctx, pgx.Identifier{"public", "copied"}, columns, pgx.CopyFromSlice(20_000, func(i int) ([]any, error) {
				if i == failAt {
					return nil, errors.New("the source has failed")
				}
				return newGoose(int64(i)).values(), nil
			}))
		}
		_, err := copyFrom(15_000)
		expectCode(t, err, "57014")
		if n, err := copyFrom(-1); n != 20_000 || err != nil {
			t.Fatal(n, err)
		}
		expectGeese(t, conn, "copied", 19_999, newGoose(19_999))
	})
	t.Run("enum", func(t *testing.T) {
		ctx, conn := harness.Context(t), s.connect(t)
		mustExec(t, conn, "CREATE TYPE mood AS ENUM ('sad', 'glad')")
		for _, name := range []string{"mood", "_mood"} {
			loaded, err := conn.LoadType(ctx, name)
			harness.NoError(t, err)
			conn.TypeMap().RegisterType(loaded)
		}
		var moods []string
		if err := conn.QueryRow(ctx, "SELECT $1::mood[]", []string{"glad", "sad"}).Scan(&moods); err != nil || fmt.Sprint(moods) != "[glad sad]" {
			t.Error(moods, err)
		}
	})
	t.Run("database/sql", func(t *testing.T) {
		db, err := sql.Open("pgx", s.url())
		harness.NoError(t, err)
		defer db.Close()
		ctx := harness.Context(t)
		_, err = db.ExecContext(ctx, "CREATE TABLE plain (id serial PRIMARY KEY, name varchar(20), price numeric(8, 2))")
		harness.NoError(t, err)
		insert, err := db.PrepareContext(ctx, "INSERT INTO plain (name, price) VALUES ($1, $2) RETURNING id")
		harness.NoError(t, err)
		for _, end := range []func(*sql.Tx) error{(*sql.Tx).Rollback, (*sql.Tx).Commit} {
			tx, err := db.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelRepeatableRead})
			harness.NoError(t, err)
			harness.NoError(t, tx.StmtContext(ctx, insert).QueryRowContext(ctx, nil, "1.5").Scan(new(int)))
			harness.NoError(t, end(tx))
		}
		rows, err := db.QueryContext(ctx, "SELECT * FROM plain")
		harness.NoError(t, err)
		defer rows.Close()
		types, err := rows.ColumnTypes()
		harness.NoError(t, err)
		length, _ := types[1].Length()
		precision, scale, _ := types[2].DecimalSize()
		got := fmt.Sprint(types[0].DatabaseTypeName(), " ", length, precision, scale)
		for rows.Next() {
			var name sql.NullString
			var id, price string
			harness.NoError(t, rows.Scan(&id, &name, &price))
			got += fmt.Sprintf("; %s %t %s", id, name.Valid, price)
		}
		if got != "INT4 20 8 2; 2 false 1.50" || rows.Err() != nil {
			t.Error(got, rows.Err())
		}
	})
}
