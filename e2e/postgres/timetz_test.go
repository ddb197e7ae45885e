package postgres

import (
	"bytes"
	"encoding/hex"
	"testing"

	"skein/e2e/internal/harness"
)

const timeTZOID = 1266

// binaryTimeTZ is 09:30+02 as PostgreSQL 17 sends it.
const binaryTimeTZ = "00000007f67a9600ffffe3e0"

func TestTimeTZInBinary(t *testing.T) {
	t.Parallel()
	conn, ctx := start(t).connect(t), harness.Context(t)
	echo := func(hexadecimal string) (string, error) {
		value, err := hex.DecodeString(hexadecimal)
		harness.NoError(t, err)
		result := conn.PgConn().ExecParams(ctx, "SELECT $1, $1::text", [][]byte{value}, []uint32{timeTZOID}, []int16{1}, []int16{1}).Read()
		if result.Err != nil {
			return "", result.Err
		}
		if f := result.FieldDescriptions[0]; f.DataTypeOID != timeTZOID || f.DataTypeSize != 12 {
			t.Errorf("the result is described as %+v", f)
		}
		return hex.EncodeToString(result.Rows[0][0]) + " " + string(result.Rows[0][1]), nil
	}
	if got, err := echo(binaryTimeTZ); err != nil || got != binaryTimeTZ+" 09:30:00+02" {
		t.Errorf("got %s and %v", got, err)
	}
	for value, code := range map[string]string{
		"00000007f67a9600":         "22P03",
		"ffffffffffffffff00000000": "22008",
		"00000000000000000000e100": "22009",
	} {
		_, err := echo(value)
		expectCode(t, err, code)
	}
}

func TestTimeTZInCopy(t *testing.T) {
	t.Parallel()
	conn, ctx := start(t).connect(t), harness.Context(t)
	mustExec(t, conn, "CREATE TABLE t (a timetz, list timetz[])", "INSERT INTO t VALUES ('09:30:00.5+02', '{24:00-03:30,NULL}')")
	for _, format := range []string{"text", "csv", "binary"} {
		var data bytes.Buffer
		_, err := conn.PgConn().CopyTo(ctx, &data, "COPY t TO STDOUT (FORMAT "+format+")")
		harness.NoError(t, err)
		mustExec(t, conn, "DELETE FROM t")
		_, err = conn.PgConn().CopyFrom(ctx, &data, "COPY t FROM STDIN (FORMAT "+format+")")
		harness.NoError(t, err)
		expectRows(t, conn, "SELECT a::text, list::text FROM t", "09:30:00.5+02|{24:00:00-03:30,NULL}")
	}
	mustExec(t, conn, "DELETE FROM t", "SET TIME ZONE 'Asia/Kolkata'")
	_, err := conn.PgConn().CopyFrom(ctx, bytes.NewBufferString("12:00\t{13:00}\n"), "COPY t FROM STDIN")
	harness.NoError(t, err)
	expectRows(t, conn, "SELECT a::text, list::text FROM t", "12:00:00+05:30|{13:00:00+05:30}")
}

// Release 0.6 had no type or function of this name, so users may have defined their own.
func TestOwnDefinitionsHideTimeTZ(t *testing.T) {
	t.Parallel()
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE DOMAIN timetz AS text", "CREATE FUNCTION timetz(int) RETURNS int RETURN 7",
		"CREATE TABLE t (own timetz, built_in time with time zone)", "INSERT INTO t VALUES ('noon', '12:00+02')")
	expectRows(t, conn, "SELECT own, built_in::text, timetz(1) FROM t", "noon|12:00:00+02|7")
}
