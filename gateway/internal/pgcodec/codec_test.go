package pgcodec

import (
	"encoding/hex"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/testing/testtier"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/sqlstate"
)

// samples are values as PostgreSQL 17 sends them in the time zone of amsterdam.
var samples = []struct{ typeName, text, binary string }{
	{"boolean", "t", "01"},
	{"boolean", "f", "00"},
	{"smallint", "-32768", "8000"},
	{"integer", "2147483647", "7fffffff"},
	{"bigint", "-9223372036854775808", "8000000000000000"},
	{"real", "0.1", "3dcccccd"},
	{"real", "1e+06", "49742400"},
	{"real", "123456", "47f12000"},
	{"real", "NaN", "7fc00000"},
	{"real", "-Infinity", "ff800000"},
	{"real", "3.4028235e+38", "7f7fffff"},
	{"real", "1e-45", "00000001"},
	{"real", "5e+10", "513a43b7"},
	{"real", "3.3554448e+07", "4c000004"},
	{"double precision", "-0", "8000000000000000"},
	{"double precision", "1e+15", "430c6bf526340000"},
	{"double precision", "123456789012345", "42dc12218377de40"},
	{"double precision", "0.0001", "3f1a36e2eb1c432d"},
	{"double precision", "1e-05", "3ee4f8b588e368f1"},
	{"double precision", "9.999999999999999e+22", "44b52d02c7e14af6"},
	{"double precision", "5e-324", "0000000000000001"},
	{"double precision", "Infinity", "7ff0000000000000"},
	{"double precision", "9.007199254740992e+15", "4340000000000000"},
	{"decimal(10,2)", "0.00", "0000000000000002"},
	{"decimal(10,2)", "-0.05", "0001ffff4000000201f4"},
	{"decimal(10,2)", "10000.00", "00010001000000020001"},
	{"decimal(10,2)", "12345678.90", "000300010000000204d2162e2328"},
	{"decimal(38,0)", "99999999999999999999999999999999999999", "000a0009000000000063270f270f270f270f270f270f270f270f270f"},
	{"decimal(38,0)", "100000000", "00010002000000000001"},
	{"decimal(38,9)", "-0.000000001", "0001fffd4000000903e8"},
	{"decimal(38,9)", "1.500000000", "000200000000000900011388"},
	{"decimal(38,19)", "0", "0000000000000000"},
	{"decimal(38,19)", "1.5", "000200000000000100011388"},
	{"decimal(38,19)", "-10000", "00010001400000000001"},
	{"decimal(38,19)", "0.00001", "0001fffe0000000503e8"},
	{"decimal(38,19)", "1234567890123456789.0123456789012345678", "000a000400000013007b11d722c509291a85007b11d722c509291a7c"},
	{"numeric", "0.000", "0000000000000003"},
	{"numeric", "10.50", "0002000000000002000a1388"},
	{"numeric", "-0.00001", "0001fffe4000000503e8"},
	{"numeric", "NaN", "00000000c0000000"},
	{"numeric", "Infinity", "00000000d0000020"},
	{"numeric", "-Infinity", "00000000f0000020"},
	{"numeric", "19.989999999999998436805981327779591083526611328125", "000d000000000030001326ab270f270f27000e60175d0ccd1f17043b1492046c1fbd"},
	{"numeric", "-100000000000000000000000000000000000000000000", "0001000b400000000001"},
	{"numeric", "1234123412341234123412341234123412341234.5", "000b00090000000104d204d204d204d204d204d204d204d204d204d21388"},
	{"numeric", "0.00000987654321987654321987654321987654321987654321", "000cfffe0000003203db198f08961de60c93223d10e12694153807c3198f0834"},
	{"numeric", "1." + strings.Repeat("0", 100), "00010000000000640001"},
	{"numeric[]", "{1.50,NaN}", "0000000100000000000006a400000002000000010000000c0002000000000002000113880000000800000000c0000000"},
	{"struct<a numeric>", "(1.50)", "00000001000006a40000000c000200000000000200011388"},
	{"text", "", ""},
	{"text", "é\t\\", "c3a9095c"},
	{"bytea", `\x00ff5c`, "00ff5c"},
	{"uuid", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "a0eebc999c0b4ef8bb6d6bb9bd380a11"},
	{"json", `{"a":  1}`, "7b2261223a2020317d"},
	{"jsonb", `{"a": [1, null]}`, "017b2261223a205b312c206e756c6c5d7d"},
	{"date", "2024-02-29", "00002279"},
	{"date", "0044-03-15 BC", "fff49d7b"},
	{"date", "12345-01-01", "0039a782"},
	{"date", "infinity", "7fffffff"},
	{"date", "-infinity", "80000000"},
	{"time", "24:00:00", "000000141dd76000"},
	{"time", "01:02:03.0405", "00000000dde916f4"},
	{"timestamp(0)", "1999-12-31 23:59:59", "fffffffffff0bdc0"},
	{"interval", "infinity", "7fffffffffffffff7fffffff7fffffff"},
	{"interval", "-infinity", "80000000000000008000000080000000"},
	{"timestamp(0)", "infinity", "7fffffffffffffff"},
	{"timestamp(3)", "0001-01-01 00:00:00.01 BC", "ff1fc63d1bb14710"},
	{"timestamp(6)", "2024-01-01 00:00:00.000001", "0002b0d5d4e94001"},
	{"timestamp(6)", "-infinity", "8000000000000000"},
	{"timestamp(9)", "1969-12-31 23:59:59.999999", "fffca2fec4c81fff"},
	{"timestamptz(6)", "2024-07-02 01:30:00+02", "0002bf36be950e00"},
	{"timestamptz(6)", "2024-01-01 01:00:00+01", "0002b0d5d4e94000"},
	{"interval", "00:00:00", "00000000000000000000000000000000"},
	{"interval", "-1 years -2 mons +3 days -04:05:06.7", "fffffffc9369912000000003fffffff2"},
	{"interval", "100:00:00", "00000053d1ac10000000000000000000"},
	{"integer[]", "{}", "000000000000000000000017"},
	{"integer[]", "{1,NULL}", "00000001000000010000001700000002000000010000000400000001ffffffff"},
	{"integer[][]", "{{1,2},{3,NULL}}", "00000002000000010000001700000002000000010000000200000001000000040000000100000004000000020000000400000003ffffffff"},
	{"text[]", `{"","NULL",NULL,"a b","\"\\",é}`, "000000010000000100000019000000060000000100000000000000044e554c4cffffffff0000000361206200000002225c00000002c3a9"},
	{"decimal(4,1)[]", "{1.5,NULL}", "0000000100000001000006a400000002000000010000000c000200000000000100011388ffffffff"},
	{"timestamptz(6)[]", `{"2024-07-01 12:00:00+02"}`, "0000000100000000000004a00000000100000001000000080002bf2b6dcbe800"},
	{"bytea[]", `{"\\x01"}`, "00000001000000000000001100000001000000010000000101"},
	{"jsonb[]", `{"{\"a\": 1}"}`, "000000010000000000000eda000000010000000100000009017b2261223a20317d"},
	{"boolean[]", "{t,f}", "000000010000000000000010000000020000000100000001010000000100"},
	{"struct<a integer, b text, c boolean[]>", `(1,"a ""b\\",{t})`, "000000030000001700000004000000010000001900000005612022625c000003e80000001900000001000000000000001000000001000000010000000101"},
	{"struct<a integer, b text, c boolean[]>", `(,"",)`, "0000000300000017ffffffff0000001900000000000003e8ffffffff"},
}

func amsterdam(t testing.TB) Style {
	return Style{Zone: must(time.LoadLocation("Europe/Amsterdam"))(t), Now: time.Date(2024, 6, 30, 22, 30, 0, 0, time.UTC)}
}

func must[T any](value T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func typeNamed(t testing.TB, name string) arrow.DataType { return must(catalog.ParseType(name))(t) }

// read decodes one value of a column.
func read(dt arrow.DataType, format int16, value []byte, style Style) (*columnar.Vector, error) {
	built, decode := catalog.Text, decoder(decodeText)
	if format == binaryFormat {
		built, decode = decodedType(dt), binaryDecoder(dt, oidOf(dt))
	}
	b, err := columnar.NewBuilder(built)
	if err == nil {
		err = decode(b, value)
	}
	if err != nil {
		return nil, err
	}
	return newParser(dt, style).parse(b.Finish())
}

// send encodes the one value of a vector, and returns binary data in hexadecimal.
func send(f arrow.Field, v *columnar.Vector, format int16, style Style) (string, error) {
	e, err := NewRowEncoder(arrow.NewSchema([]arrow.Field{f}, nil), []int16{format}, style)
	if err != nil {
		return "", err
	}
	row, err := e.AppendDataRows(nil, &columnar.Batch{Cols: []*columnar.Vector{v}, Len: 1}, 0, 1)
	if err != nil {
		return "", err
	}
	if format == binaryFormat {
		return hex.EncodeToString(row[11:]), nil
	}
	return string(row[11:]), nil
}

func TestFormatsArePostgreSQLs(t *testing.T) {
	style := amsterdam(t)
	for _, s := range samples {
		dt := typeNamed(t, s.typeName)
		for in, value := range [][]byte{[]byte(s.text), must(hex.DecodeString(s.binary))(t)} {
			v, err := read(dt, int16(in), value, style)
			if err != nil {
				t.Errorf("%s %s in format %d: %v", s.typeName, s.text, in, err)
				continue
			}
			for out, want := range []string{s.text, s.binary} {
				if got, err := send(arrow.Field{Type: dt}, v, int16(out), style); got != want || err != nil {
					t.Errorf("%s from format %d to %d: %s, %v, want %s", s.typeName, in, out, got, err, want)
				}
			}
		}
	}
}

func TestStyles(t *testing.T) {
	for _, c := range []struct {
		typeName, value string
		style           Style
		want            string
	}{
		{"double precision", "0.30000000000000004", Style{FloatDigits: FloatDigitsOf(0)}, "0.3"},
		{"double precision", "1234", Style{FloatDigits: FloatDigitsOf(-15)}, "1e+03"},
		{"decimal(38,19)[]", "{1.5}", Style{OwnScales: true}, "{1.5000000000000000000}"},
		{"real", "1234567", Style{FloatDigits: FloatDigitsOf(0)}, "1.23457e+06"},
		{"bytea", `\x005c41ff`, Style{EscapeBytea: true}, `\000\\A\377`},
		{"interval", "-14 mons 3 days -04:00:06.7", Style{ISOIntervals: true}, "P-1Y-2M3DT-4H-6.7S"},
		{"interval[]", "{0,10s}", Style{ISOIntervals: true}, "{PT0S,PT10S}"},
		{"timestamptz(6)", "now", amsterdam(t), "2024-07-01 00:30:00+02"},
		{"timestamp(6)", " Tomorrow 9:00", amsterdam(t), "2024-07-02 09:00:00"},
		{"date[]", "{today,2000-01-01}", amsterdam(t), "{2024-07-01,2000-01-01}"},
	} {
		dt := typeNamed(t, c.typeName)
		v := must(read(dt, textFormat, []byte(c.value), c.style))(t)
		if got, err := send(arrow.Field{Type: dt}, v, textFormat, c.style); got != c.want {
			t.Errorf("%s %s: %s, %v, want %s", c.typeName, c.value, got, err, c.want)
		}
	}
}

func TestValuesWithoutBinaryFormatHaveText(t *testing.T) {
	for _, c := range [][3]string{
		{"timestamp(9)", "2024-01-01 00:00:00.000000001", "22008"},
		{"interval", "00:00:00.000000001", "22008"},
		{"integer[][]", "{{1,2},{3}}", "2202E"},
		{"integer[][]", "{{1},NULL}", "2202E"},
		{"integer[][]", "{{},{}}", "2202E"},
		{"struct<a text[][]>[]", `{"(\"{{a},{b,c}}\")",NULL}`, "2202E"},
	} {
		f := arrow.Field{Type: typeNamed(t, c[0])}
		v := must(read(f.Type, textFormat, []byte(c[1]), Style{}))(t)
		if got, err := send(f, v, textFormat, Style{}); got != c[1] {
			t.Errorf("%s has the text %s, %v", c[1], got, err)
		}
		if got, err := send(f, v, binaryFormat, Style{}); string(sqlstate.CodeOf(err)) != c[2] {
			t.Errorf("%s has the binary format %s, %v", c[1], got, err)
		}
	}
}

func TestCatalogTypes(t *testing.T) {
	for _, c := range []struct {
		dt                  arrow.DataType
		value, text, binary string
	}{
		{pgtypes.OID, "4294967295", "4294967295", "ffffffff"},
		{pgtypes.Char, "", "", "00"},
		{pgtypes.Name, "a", "a", "61"},
		{pgtypes.Int2Vector, "{1,2}", "1 2", "0000000100000000000000150000000200000000000000020001000000020002"},
		{pgtypes.OIDVector, "{}", "", "00000001000000000000001a0000000000000000"},
	} {
		v := must(read(c.dt, textFormat, []byte(c.value), Style{}))(t)
		for format, want := range []string{c.text, c.binary} {
			if got, err := send(arrow.Field{Type: c.dt}, v, int16(format), Style{}); got != want || err != nil {
				t.Errorf("%s in format %d: %s, %v, want %s", c.value, format, got, err, want)
			}
		}
	}
}

func TestZerosOfBinaryNumericsAreBounded(t *testing.T) {
	testtier.LongSequential(t)
	b, decode := must(columnar.NewBuilder(catalog.Text))(t), binaryDecoder(coltype.Numeric, numericOID)
	longest := must(hex.DecodeString("00017fff00003fff0001"))(t)
	var err error
	for n := 0; n < maxPaddedBytes/100_000 && err == nil; n++ {
		err = decode(b, longest)
	}
	if sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
		t.Errorf("got %v", err)
	}
}

func TestTypeOf(t *testing.T) {
	for name, want := range map[string]Type{
		"integer": {23, 4, -1}, "unknown": {25, -1, -1}, "jsonb[][]": {3807, -1, -1}, "uuid": {2950, 16, -1},
		"decimal(10,2)": {1700, -1, 655366}, "decimal(38,19)": {1700, -1, -1}, "timestamptz(3)": {1184, 8, 3},
		"timestamp(6)": {1114, 8, -1}, "struct<a integer>[]": {2287, -1, -1},
		"numeric": {1700, -1, -1}, "numeric(40,15)[]": {1231, -1, 2621459}, "numeric(5,-2)": {1700, -1, 329730},
	} {
		if got := TypeOf(arrow.Field{Type: typeNamed(t, name)}); got != want {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}

func TestParametersKeepTheirValues(t *testing.T) {
	long := "0." + strings.Repeat("1", 50)
	for _, c := range []struct {
		oid            uint32
		value, implied string // A value that starts with x is binary.
		want           string // the type and the text, or a SQLSTATE
	}{
		{0, "1.005", "decimal(10,2)", "decimal(4,3) 1.005"},
		{1700, "-1.50e-3", "integer", "decimal(5,5) -0.00150"},
		{1700, "1e30", "integer", "decimal(31,0) 1" + strings.Repeat("0", 30)},
		{1700, "1." + strings.Repeat("0", 50), "integer", "decimal(38,37) 1"},
		{1700, "x0001fffe0000000a03e8", "bigint", "decimal(10,10) 0.0000100000"},
		{1700, long, "decimal(10,2)", "inexact text " + long},
		{25, long, "decimal(10,2)", "inexact text " + long},
		{1700, "-inf", "decimal(10,2)", "inexact double precision -Infinity"},
		{1700, "x00000000c0000000", "real", "inexact double precision NaN"},
		{0, long, "numeric(40,15)", "numeric " + long},
		{1700, "x00000000c0000000", "numeric", "numeric NaN"},
		{1231, "{1.5,NULL,22.250}", "numeric[]", "numeric[] {1.5,NULL,22.250}"},
		{1700, "1..2", "decimal(10,2)", "22P02"},
		{1231, "{1.5,NULL,22.25}", "decimal(3,1)[]", "decimal(4,2)[] {1.50,NULL,22.25}"},
		{20, "x0000000100000000", "integer", "bigint 4294967296"},
		{21, "xfffe", "bigint", "smallint -2"},
		{21, "40000", "bigint", "22003"},
		{23, "x0001", "integer", "22P03"},
		{0, "3000000000", "integer", "22003"},
		{26, "xffffffff", "bigint", "bigint 4294967295"},
		{0, "\xff", "text", "22021"},
		{25, "x6100", "text", "22021"},
		{1043, "x3432", "integer", "integer 42"},
		{1043, "{1,2}", "integer[]", "integer[] {1,2}"},
		{0, "2024-01-01 00:00:00.5", "timestamp(0)", "timestamp(6) 2024-01-01 00:00:00.5"},
		{0, "2024-01-01 00:00:00.000000005", "timestamptz(9)", "timestamptz(9) 2024-01-01 00:00:00.000000005+01"},
		{1007, "{{1},{2}}", "integer[]", "integer[][] {{1},{2}}"},
		{1007, "{}", "integer[][]", "integer[][] {}"},
		{1007, "{{1},{2,3}}", "integer[][]", "22P02"},
		{1007, "x00000001000000000000001700000001000000000000000400000001", "integer[]", "0A000"},
		{1007, "x0000000100000000000000177fffffff00000001", "integer[]", "22P03"},
		{1007, "x000000000000000000000014", "integer[]", "42804"},
		{0, "(1)", "struct<a integer>", "struct<a integer> (1)"},
		{829, "08:00:2b:01:02:03", "text", "0A000"},
	} {
		p := &Parameters{OIDs: []uint32{c.oid}, Values: [][]byte{[]byte(c.value)}, Style: amsterdam(t)}
		if digits, ok := strings.CutPrefix(c.value, "x"); ok {
			p.Formats, p.Values[0] = []int16{binaryFormat}, must(hex.DecodeString(digits))(t)
		}
		implied := []arrow.DataType{typeNamed(t, c.implied)}
		var got string
		err := p.each(implied, func(_ int, s sent) error {
			v, inexact, err := s.decode(p.Style)
			if err != nil {
				return err
			}
			if inexact != nil {
				got = "inexact "
			}
			got += catalog.TypeName(v.Type) + " " + must(send(arrow.Field{Type: v.Type}, v, textFormat, p.Style))(t)
			return nil
		})
		if err != nil {
			got = string(sqlstate.CodeOf(err))
		}
		if got != c.want {
			t.Errorf("%q as %d for %s: %s, %v, want %s", c.value, c.oid, c.implied, got, err, c.want)
		}
		if _, fast := p.Literals(implied); sqlstate.CodeOf(fast) != sqlstate.CodeOf(err) {
			t.Errorf("%q as %d for %s: Literals gives %v, not %v", c.value, c.oid, c.implied, fast, err)
		}
	}
}

func TestLiteralsNeedNoCastForTheirOwnType(t *testing.T) {
	p := &Parameters{OIDs: []uint32{21, 0, 20, 0}, Formats: []int16{1, 0, 0, 0, 0}, Values: [][]byte{{0xff, 0xfe}, []byte("t"), []byte("1"), nil, {}}}
	got := must(p.Literals([]arrow.DataType{catalog.BigInt, catalog.Boolean, catalog.Integer, catalog.Date, catalog.Text}))(t)
	if got[0].Value != int64(-2) || got[1].Value != true || got[2] != nil || got[3].Value != nil || got[4].Value != "" {
		t.Errorf("%v", got)
	}
	if _, err := p.Literals(nil); sqlstate.CodeOf(err) != sqlstate.ProtocolViolation {
		t.Errorf("surplus values: %v", err)
	}
}

func FuzzParameters(f *testing.F) {
	var types []arrow.DataType
	for i, s := range samples {
		dt := typeNamed(f, s.typeName)
		types = append(types, dt)
		f.Add(uint8(i), uint8(i), false, []byte(s.text))
		f.Add(uint8(i), uint8(i), true, must(hex.DecodeString(s.binary))(f))
	}
	style := amsterdam(f)
	f.Fuzz(func(t *testing.T, declared, implied uint8, binary bool, value []byte) {
		p := &Parameters{OIDs: []uint32{oidOf(types[int(declared)%len(types)])}, Values: [][]byte{value}, Style: style}
		if binary {
			p.Formats = []int16{binaryFormat}
		}
		to := types[int(implied)%len(types):][:1]
		_, fast := p.Literals(to)
		_, err := p.Arguments(to)
		if sqlstate.CodeOf(err) == sqlstate.InternalError || sqlstate.CodeOf(fast) != sqlstate.CodeOf(err) {
			t.Fatalf("Arguments: %v; Literals: %v", err, fast)
		}
	})
}
