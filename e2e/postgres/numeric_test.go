package postgres

import (
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// asyncpg sends a float for a numeric with all the digits of its binary value.
func TestNumericParametersOfManyDigits(t *testing.T) {
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE TABLE prices (p numeric(10,2) PRIMARY KEY, n numeric)",
		"INSERT INTO prices VALUES (-1, -1), (0, 0), (1, 1), (9.99, 9.99), (12345678, 12345678)")
	const float = "9.9900000000000002131628207280300557613372802734375"
	aboveOne, belowOne := "1."+strings.Repeat("0", 50)+"1", "0."+strings.Repeat("9", 50)
	const count = "SELECT count(*) FROM prices WHERE "
	for _, c := range []struct{ text, value, want, code string }{
		{text: "SELECT $1::numeric(10,2)", value: float, want: "9.99"},
		{text: "SELECT $1::numeric(10,2)", value: "-0.004" + strings.Repeat("9", 50), want: "0.00"},
		{text: "SELECT $1::numeric(10,2)", value: "-0.005" + strings.Repeat("0", 50) + "1", want: "-0.01"},
		{text: count + "p < $1", value: float, want: "4"},
		{text: count + "n < $1", value: float, want: "4"},
		{text: count + "p = $1::numeric(10,2)", value: float, want: "1"},
		{text: count + "p = $1", value: aboveOne, want: "0"},
		{text: count + "p = $1", value: belowOne, want: "0"},
		{text: count + "p >= $1", value: aboveOne, want: "2"},
		{text: count + "p <= $1", value: belowOne, want: "2"},
		{text: count + "p > $1", value: "-" + aboveOne, want: "5"},
		{text: count + "p > $1", value: "-1e-60", want: "4"},
		{text: "SELECT $1::numeric", value: float, want: float},
		{text: "SELECT $1::numeric(10,2), $1::text", value: float, want: "9.99"},
		{text: "SELECT p * $1 FROM prices WHERE p = 1", value: float, want: float + "00"},
		{text: "SELECT p * $1 FROM prices WHERE p = 1", value: "1.5", want: "1.500"},
		{text: count + "p > $1", value: "1e-5000", want: "3"},
		{text: count + "p > $1", value: "1e40", want: "0"},
		{text: count + "p > $1", value: "NaN", want: "0"},
		{text: count + "p > $1", value: "1e200000", code: "22003"},
	} {
		for _, oid := range []uint32{0, 1700} {
			result := conn.PgConn().ExecParams(t.Context(), c.text, [][]byte{[]byte(c.value)}, []uint32{oid}, nil, nil).Read()
			if c.code != "" {
				expectCode(t, result.Err, c.code)
			} else if result.Err != nil || string(result.Rows[0][0]) != c.want {
				t.Errorf("%s with %s of type %d: got %s, %v; want %s", c.text, c.value, oid, result.Rows, result.Err, c.want)
			}
		}
	}
}

func TestParameterInColumnsOfDifferentPrecision(t *testing.T) {
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE TABLE readings (coarse numeric(10,2), fine numeric(10,4), second timestamp(0), moment timestamp)")
	for _, c := range []struct{ text, value, want string }{
		{"INSERT INTO readings (coarse, fine) VALUES ($1, $1) RETURNING coarse || ' ' || fine", "1.2345", "1.23 1.2345"},
		{"INSERT INTO readings (fine, coarse) VALUES ($1, $1) RETURNING coarse || ' ' || fine", "1.23499", "1.23 1.2350"},
		{"UPDATE readings SET coarse = $1, fine = $1 RETURNING coarse || ' ' || fine", "2.3456", "2.35 2.3456"},
		{"INSERT INTO readings (second, moment) VALUES ($1, $1) RETURNING (second - moment)::text", "2020-01-01 00:00:00.75", "00:00:00.25"},
	} {
		result := conn.PgConn().ExecParams(t.Context(), c.text, [][]byte{[]byte(c.value)}, nil, nil, nil).Read()
		if result.Err != nil || string(result.Rows[0][0]) != c.want {
			t.Errorf("%s with %s: got %s, %v; want %s", c.text, c.value, result.Rows, result.Err, c.want)
		}
	}
}

func TestNumericParametersFindDecimalKeys(t *testing.T) {
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE TABLE prices (p numeric(10,2) PRIMARY KEY)", "INSERT INTO prices VALUES (1), (2), (3)")
	for condition, value := range map[string]string{"p = $1": "1.0", "p = ANY ($1)": "{1.0,2.001,NaN,1e30}", "p <> ALL ($1)": "{1.001,2,3.0}"} {
		run := func(prefix string) string {
			result := conn.PgConn().ExecParams(t.Context(), prefix+"SELECT p FROM prices WHERE "+condition, [][]byte{[]byte(value)}, nil, nil, nil).Read()
			harness.NoError(t, result.Err)
			return fmt.Sprintf("%s", result.Rows)
		}
		if rows, plan := run(""), run("EXPLAIN "); rows != "[[1.00]]" || strings.Contains(plan, "cast(") {
			t.Errorf("%s gives %s by the plan %s", condition, rows, plan)
		}
	}
}
