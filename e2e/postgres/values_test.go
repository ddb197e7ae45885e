package postgres

import (
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
)

// TestParametersAreExact checks that only a value that is stored is rounded.
func TestParametersAreExact(t *testing.T) {
	conn := start(t).connect(t, "TimeZone=Europe/Berlin")
	mustExec(t, conn, "CREATE TYPE mood AS ENUM ('sad', 'ok')",
		"CREATE TABLE t (id int PRIMARY KEY, price numeric(6,2), at timestamptz(0), m mood)",
		"INSERT INTO t VALUES (1, 1.01, '2024-01-01 12:00Z', 'ok')")
	const int8, text, timestamptz, numeric, numerics = 20, 25, 1184, 1700, 1231
	long := "1.01" + strings.Repeat("0", 45) + "1"
	for _, c := range []struct {
		text        string
		oids        []uint32 // each is tried
		value, want string   // the result's value, or its SQLSTATE after a !
	}{
		{"SELECT count(*) FROM t WHERE price = $1", []uint32{0, numeric}, "1.010", "1"},
		{"SELECT count(*) FROM t WHERE price = $1", []uint32{0, numeric}, "1.005", "0"},
		{"SELECT count(*) FROM t WHERE price > $1", []uint32{0, numeric}, "1.00999999999999999999999999999", "1"},
		{"SELECT count(*) FROM t WHERE price < $1", []uint32{0, numeric}, "1e37", "1"},
		{"SELECT count(*) FROM t WHERE price = $1", []uint32{0, numeric}, long, "0"},
		{"SELECT count(*) FROM t WHERE price = $1", []uint32{0, numeric}, "NaN", "0"},
		{"SELECT count(*) FROM t WHERE price = ANY($1)", []uint32{0, numerics}, "{1.005,1.014}", "0"},
		{"SELECT count(*) FROM t WHERE price = ANY($1)", []uint32{0, numerics}, "{" + long + "}", "0"},
		{"SELECT count(*) FROM t WHERE id = $1", []uint32{int8, numeric}, "4294967297", "0"},
		{"SELECT count(*) FROM t WHERE id = $1", []uint32{numeric}, "1.4", "0"},
		{"SELECT count(*) FROM t WHERE id = $1", []uint32{0}, "4294967297", "!22003"},
		{"SELECT count(*) FROM t WHERE at = $1", []uint32{0, timestamptz}, "2024-01-01 13:00", "1"},
		{"SELECT count(*) FROM t WHERE at = $1", []uint32{0, timestamptz}, "2024-01-01 13:00:00.4", "0"},
		{"SELECT count(*) FROM t WHERE at < $1", []uint32{0, timestamptz}, "yesterday", "1"},
		{"SELECT count(*) FROM t WHERE m > $1", []uint32{0}, "sad", "1"},
		{"SELECT count(*) FROM t WHERE m = ANY($1)", []uint32{0}, "{ok}", "1"},
		{"SELECT count(*) FROM t WHERE m = $1", []uint32{0}, "other", "!22P02"},
		{"SELECT $1::numeric", []uint32{0, numeric}, "0.123456789012345678901234567", "0.123456789012345678901234567"},
		{"SELECT $1::float8", []uint32{0, numeric, text}, long, "1.01"},
		{"SELECT $1::float8", []uint32{0, numeric}, "NaN", "NaN"},
		{"SELECT $1", []uint32{numeric}, long, long},
		{"UPDATE t SET price = $1 RETURNING price", []uint32{0, numeric}, "NaN", "!22003"},
		{"SELECT $1", []uint32{0, numeric}, "1.50", "1.50"},
		{"SELECT $1::text", []uint32{0, text}, "\xff", "!22021"},
		{"UPDATE t SET price = $1 RETURNING price", []uint32{0, numeric}, long, "1.01"},
		{"UPDATE t SET price = $1 RETURNING price", []uint32{0, numeric}, "1.005", "1.01"},
		{"UPDATE t SET price = $1 RETURNING price", []uint32{0, numeric}, "10000", "!22003"},
	} {
		for _, oid := range c.oids {
			r := conn.PgConn().ExecParams(harness.Context(t), c.text, [][]byte{[]byte(c.value)}, []uint32{oid}, nil, nil).Read()
			var got string
			if e, ok := errors.AsType[*pgconn.PgError](r.Err); ok {
				got = "!" + e.Code
			} else if r.Err == nil {
				got = string(r.Rows[0][0])
			}
			if got != c.want {
				t.Errorf("%s with %q of type %d: %s, %v, want %s", c.text, c.value, oid, got, r.Err, c.want)
			}
		}
	}
}
