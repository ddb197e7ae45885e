package consume

import (
	"encoding/json"
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
)

const (
	rejectCodes = "SELECT record_offset, sqlstate FROM t_rejects ORDER BY 1"
	toastValue  = `"__debezium_unavailable_value"`
)

// typedValues has types, each with a value as JSON and as SQL.
var typedValues = [][3]string{
	{"boolean", `true`, `true`}, {"smallint", `-3`, `-3`}, {"integer", `"4"`, `4`}, {"bigint", `9007199254740993`, `9007199254740993`},
	{"real", `0.1`, `0.1`}, {"double precision", `-Infinity`, `'-Infinity'`},
	{"decimal(10,2)", `1.25`, `1.25`}, {"decimal(30,1)", `12345678901234567890.5`, `12345678901234567890.5`},
	{"numeric", `1.00000000000000000000000000000000000000010`, `'1.00000000000000000000000000000000000000010'`},
	{"text", `"é'\""`, `'é''"'`}, {"varchar(3)", `"a "`, `'a '`}, {"bpchar(3)", `"a "`, `'a'`}, {"bytea", `"\\x00ff"`, `'\x00ff'`},
	{"date", `"2024-02-29"`, `'2024-02-29'`}, {"time", `"01:02:03.5"`, `'01:02:03.5'`}, {"interval", `"P1Y2M3DT4H5M6.78S"`, `'14 mons 3 days 04:05:06.78'`},
	{"timestamp(9)", `"2024-01-02T03:04:05.123456789"`, `'2024-01-02 03:04:05.123456789'`}, {"timestamptz", `"2024-01-02T03:00:00+02:00"`, `'2024-01-02 01:00Z'`},
	{"uuid", `"017f22e2-79b0-7cc3-98c4-dc0c0c07398f"`, `'017f22e2-79b0-7cc3-98c4-dc0c0c07398f'`},
	{"mood", `"good"`, `'good'`}, {"inet", `"10.0.0.1"`, `'10.0.0.1'`}, {"cidr", `"10.0.0.0/8"`, `'10.0.0.0/8'`}, {"positive", `5`, `5`},
	// The others are not tried as keys.
	{"json", `{"b":1, "a":2}`, `'{"b":1, "a":2}'`}, {"jsonb", `"word"`, `'"word"'`}, {"integer[]", `[1,null]`, `'{1,NULL}'`},
	{"numeric[]", `[1.50]`, `'{1.50}'`}, {"mood[]", `["bad"]`, `'{bad}'`}, {"inet[]", `["::1"]`, `'{::1}'`}, {"jsonb[]", `[{"a":1}]`, `ARRAY['{"a":1}']`},
	{"struct('a integer, b text')", `{"b":"x","a":1}`, `'(1,x)'`},
}

const keyTypes = 23

// startTyped creates t with the first n typedValues and more columns. It returns their fields, and the test of their values.
func startTyped(t *testing.T, n int, more string) (r *rig, fields, test string) {
	var columns, members, tests []string
	for i, v := range typedValues[:n] {
		columns, members = append(columns, fmt.Sprintf("c%d %s", i, v[0])), append(members, fmt.Sprintf(`"c%d":%s`, i, v[1]))
		tests = append(tests, fmt.Sprintf("c%d::text = (%s)::%s::text", i, v[2], v[0]))
	}
	r = start(t, 1, "SET numeric_rules = 'postgresql'", "CREATE TYPE mood AS ENUM ('bad', 'good')", "CREATE DOMAIN positive AS integer DEFAULT 9 CHECK (VALUE > 0)",
		fmt.Sprintf("CREATE TABLE t (%s, %s)", strings.Join(columns, ", "), more))
	return r, strings.Join(members, ",\n"), strings.Join(tests, " AND ")
}

// awaitOffset waits until n records are consumed, and expects no rejects.
func (r *rig) awaitOffset(n int) {
	r.t.Helper()
	r.await("SELECT next_offset FROM skein_offsets_t", fmt.Sprint(n))
	if reasons, err := harness.Query(harness.Context(r.t), r.skein, "SELECT record_offset, reason FROM t_rejects"); err != nil || len(reasons) > 0 {
		r.t.Fatalf("rejects %q, error %v", reasons, err)
	}
}

func TestFormatsEveryType(t *testing.T) {
	r, fields, test := startTyped(t, len(typedValues), "id int PRIMARY KEY, big text")
	r.send(`{"id":1,"big":"new",`+fields+`}`, `{"id":2,"big":"kept"}`, `{"id":2,"big":`+toastValue+`,`+fields+`}`, `{"id":3}`)
	r.consume("--upsert")
	r.awaitOffset(4)
	r.await("SELECT id, big FROM t WHERE "+test+" ORDER BY 1", "1,new", "2,kept")
	r.await("SELECT c22 FROM t WHERE id = 3", "9")
}

func TestFormatsEveryTypeOfKey(t *testing.T) {
	var key []string
	for i := range keyTypes {
		key = append(key, fmt.Sprint("c", i))
	}
	r, fields, test := startTyped(t, keyTypes, "n int, PRIMARY KEY ("+strings.Join(key, ", ")+")")
	r.produce(kgo.KeyStringRecord("{"+fields+"}", `{"n":1}`))
	r.consume("--upsert")
	r.awaitOffset(1)
	r.await("SELECT n FROM t WHERE "+test, "1")
	unpadded := strings.Replace(fields, `"c11":"a "`, `"c11":"a"`, 1)
	r.produce(kgo.KeyStringRecord("{"+unpadded+"}", `{"n":2}`), &kgo.Record{Key: []byte("{" + fields + "}")})
	r.awaitOffset(3)
	r.await("SELECT count(*) FROM t", "0")
}

func TestFormatsDefaultsAndBadJSON(t *testing.T) {
	r := start(t, 1, `CREATE TABLE t (id bigint GENERATED ALWAYS AS IDENTITY, s serial, a int, n int NOT NULL DEFAULT 7,
		twice int GENERATED ALWAYS AS (2 * a) STORED, v varchar(1))`)
	r.send(`{"a":1}`, `{"a":`, `{"a":2}}`, "\x00\xff", `{"a":3,"n":4,"twice":0}`, `{"n":null}`, `{"v":"ab"}`)
	r.consume()
	r.await("SELECT a, n, twice FROM t ORDER BY 1", "1,7,2", "3,4,6")
	r.await(rejectCodes, "1,22P02", "2,22P02", "3,22021", "5,23502", "6,22001")
}

func TestFormatsWholeRecord(t *testing.T) {
	r := start(t, 1)
	r.produce(&kgo.Record{Key: []byte("007"), Value: []byte("[1.50]"), Timestamp: time.UnixMilli(4102444800123)})
	r.consume("--create", "--value-column", "v", "--key-column", "k", "--time-column", "at", "--partition-column", "p", "--offset-column", "offset")
	r.await(`SELECT v->>0, k, at::text, p, "offset" FROM t`, "1.50,007,2100-01-01 00:00:00.123+00,0,0")
}

// startRegistry serves schemas with the ids 1, 2 and so on. Its first answer is a failure.
func startRegistry(t *testing.T, schemas ...string) (url string, encode func(id byte, value any) []byte) {
	var up atomic.Bool
	mux := http.NewServeMux()
	for i, schema := range schemas {
		mux.HandleFunc(fmt.Sprint("/schemas/ids/", i+1), func(w http.ResponseWriter, _ *http.Request) {
			if !up.Swap(true) {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
			_ = json.NewEncoder(w).Encode(map[string]string{"schema": schema})
		})
	}
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL, func(id byte, value any) []byte {
		schema, err := avro.Parse(schemas[id-1])
		harness.NoError(t, err)
		message, err := schema.AppendEncode([]byte{0, 0, 0, 0, id}, value)
		harness.NoError(t, err)
		return message
	}
}

type object = map[string]any

func TestFormatsAvro(t *testing.T) {
	r := start(t, 1)
	const record = `{"type":"record","name":"r","fields":[{"name":"id","type":"long"}`
	url, encode := startRegistry(t, record+`]}`, record+`,{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},
		{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":64,"scale":2}},
		{"name":"tags","type":{"type":"array","items":"string"}},{"name":"m","type":{"type":"map","values":"double"}}]}`)
	one, two := encode(1, object{"id": 1}), encode(1, object{"id": 2})
	r.produce(kgo.KeySliceRecord(one, one), kgo.KeySliceRecord(two, two))
	r.consume("--create", "--upsert", "--add-columns", "--format", "avro", "--schema-registry", url)
	r.awaitOffset(2)
	newer := object{"id": 2, "at": time.UnixMilli(1500), "price": big.NewRat(-5, 4), "tags": []string{"a"}, "m": object{"x": 0.5}}
	r.produce(&kgo.Record{Key: one}, kgo.KeySliceRecord(two, encode(2, newer)))
	r.awaitOffset(4)
	r.await("SELECT id, at::text, price::text, tags[1], m->>'x' FROM t", "2,1970-01-01 00:00:01.5+00,-1.25,a,0.5")
}

func TestFormatsDebeziumWithSchema(t *testing.T) {
	r := start(t, 1, "SET numeric_rules = 'postgresql'")
	schema, after := `{"field":"id","type":"int32"}`, `"id":1`
	var columns, want []string
	for i, v := range [][3]string{
		{"time.Date", `-719163`, "0001-12-31 BC"}, {"time.MicroTime", `86400000000`, "24:00:00"},
		{"time.MicroTimestamp", `9223372036825200000`, "infinity"}, {"time.NanoTimestamp", `-1`, "1969-12-31 23:59:59.999999999"},
		{"time.ZonedTimestamp", `"2024-01-02T03:04:05Z"`, "2024-01-02 03:04:05+00"}, {"time.MicroDuration", `-360000000001`, "-100:00:00.000001"},
		{"time.Timestamp", `9223372036825200`, "infinity"}, {"time.Timestamp", `-9223372036832400`, "-infinity"},
		{"time.Date", `-622191234`, "infinity"}, {"time.Date", `-2147472691`, "-infinity"}, {"time.Date", `2146033979`, "infinity"},
		{"time.MicroTimestamp", `9223372036854775807`, "infinity"}, {"time.MicroTimestamp", `-9223372036854775808`, "-infinity"},
		{"time.ZonedTimestamp", `"+12000-01-01T00:00:00.000000Z"`, "12000-01-01 00:00:00+00"},
		{"time.ZonedTimestamp", `"-0043-03-15T00:00:00.000000Z"`, "0044-03-15 00:00:00+00 BC"},
		{"time.IsoDate", `"2024-01-02Z"`, "2024-01-02"}, {"time.IsoTime", `"03:04:05Z"`, "03:04:05"},
		{"data.VariableScaleDecimal", `{"scale":25,"value":"AQ=="}`, "0.0000000000000000000000001"}, {"data.Json", `"[ 1 ]"`, "[1]"},
	} {
		schema += fmt.Sprintf(`,{"field":"c%d","name":"io.debezium.%s"}`, i, v[0])
		after += fmt.Sprintf(`,"c%d":%s`, i, v[1])
		columns, want = append(columns, fmt.Sprintf("c%d::text", i)), append(want, v[2])
	}
	r.produce(kgo.KeyStringRecord(`{"schema":{"type":"struct"},"payload":{"id":1}}`,
		`{"schema":{"type":"struct","fields":[{"field":"after","fields":[`+schema+`]}]},"payload":{"op":"r","after":{`+after+`}}}`))
	r.consume("--create", "--debezium")
	r.awaitOffset(1)
	r.await("SELECT "+strings.Join(columns, ", ")+" FROM t", strings.Join(want, ","))
}

func TestFormatsDebeziumWithoutSchema(t *testing.T) {
	r := start(t, 1, "CREATE TABLE t (id int PRIMARY KEY, big text NOT NULL, n decimal(5,2) CHECK (n > 0), at timestamp)")
	r.send(`{"op":"r","after":{"id":9,"big":"gone"}}`)
	r.consume("--debezium", "--debezium-decimals", "base64", "--epoch-unit", "us")
	r.awaitOffset(1)
	r.send(`{"op":"t"}`, `{"op":"c","after":{"id":1,"big":"a"}}`,
		`{"op":"u","before":{"id":1},"after":{"id":2,"big":"b"}}`,
		`{"op":"u","after":{"id":2,"big":`+toastValue+`,"n":"AQ==","at":1}}`,
		`{"op":"u","before":{"id":2},"after":{"id":3,"big":"refused","n":"/w=="}}`,
		`{"op":"c","after":{"id":4,"big":"c"}}`, `{"op":"d","before":{"id":4}}`,
		`{"op":"u","after":{"id":4,"big":`+toastValue+`}}`)
	r.await(rejectCodes, "5,23514", "8,22000")
	r.await("SELECT id, big, n::text, at::text FROM t", "2,b,0.01,1970-01-01 00:00:00.000001")
}

func TestFormatsForeignKeysOfOtherTables(t *testing.T) {
	r := start(t, 1, "CREATE TABLE t (id int PRIMARY KEY, code text UNIQUE)")
	r.send(`{"id":1,"code":"a"}`, `{"id":2,"code":"b"}`)
	r.consume("--upsert")
	r.awaitOffset(2)
	r.sql("CREATE TABLE c (id int REFERENCES t ON DELETE CASCADE)", "INSERT INTO c VALUES (1), (2)")
	r.produce(&kgo.Record{Key: []byte("1")}, kgo.StringRecord(`{"id":1,"code":"a"}`))
	r.awaitOffset(4)
	harness.ExpectRows(t, r.skein, "SELECT id FROM c", "2")
	r.sql("CREATE TABLE u (code text REFERENCES t (code) ON UPDATE SET NULL)", "INSERT INTO u VALUES ('a'), ('b')")
	r.send(`{"id":1,"code":"x"}`, `{"id":1,"code":"a"}`)
	r.awaitOffset(6)
	harness.ExpectRows(t, r.skein, "SELECT code FROM u WHERE code IS NOT NULL", "b")
}

func TestFormatsJunkFieldsAndStructMembers(t *testing.T) {
	r := start(t, 1, "CREATE TABLE t (id int, s struct('a integer'))")
	var wide strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&wide, `,"f%d":1`, i)
	}
	r.send(`{"id":1`+wide.String()+`}`, `{"id":"bad","junk":1}`, `{"id":2,"s":{"a":1,"b":2}}`, `{"fresh":3}`)
	r.consume("--add-columns").AwaitLog(`the field "s.b"`)
	r.await(rejectCodes, "0,54000", "1,22P02")
	r.await("SELECT id, fresh FROM t ORDER BY 1", "2,", ",3")
	r.await("SELECT count(*) FROM information_schema.columns WHERE table_name = 't'", "3")
}

func TestFormatsExpandingAvro(t *testing.T) {
	r, symbol := start(t, 1, "CREATE TABLE t (v text, at bigint)"), strings.Repeat("x", 32<<10)
	url, encode := startRegistry(t, `{"type":"enum","name":"e","symbols":["`+symbol+`"]}`)
	message := string(encode(1, symbol))
	r.send(slices.Repeat([]string{message}, 1700)...)
	r.consume("--value-column", "v", "--offset-column", "at", "--format", "avro", "--schema-registry", url)
	r.awaitOffset(1700)
	r.send(message)
	r.awaitOffset(1701)
	r.await("SELECT count(*), count(DISTINCT at) FROM t", "1701,1701")
}

func TestFormatsAvroDefaultsAndAliases(t *testing.T) {
	r := start(t, 1)
	const record, renamed = `{"type":"record","name":"r","fields":[`, `{"name":"key","aliases":["id"],"type":"long"}`
	url, encode := startRegistry(t, record+`{"name":"id","type":"int"}]}`, record+renamed+`]}`, record+renamed+`,
		{"name":"s","type":["string","null"],"default":"it's"},{"name":"n","type":"int","default":-1},{"name":"b","type":"boolean","default":true},
		{"name":"l","type":{"type":"array","items":"int"},"default":[]}]}`)
	r.send(string(encode(2, object{"key": 1 << 40})), string(encode(1, object{"id": 1})))
	r.consume("--create", "--add-columns", "--format", "avro", "--schema-registry", url)
	r.await("SELECT * FROM t ORDER BY id", "1", "1099511627776")
	newest := func(key int, s any) string {
		return string(encode(3, object{"key": key, "s": s, "n": 5, "b": false, "l": []int{1}}))
	}
	r.send(newest(2, nil))
	r.awaitOffset(3)
	r.send(newest(3, "x"), string(encode(1, object{"id": 4})))
	r.await("SELECT id, s, n, b, cardinality(l) FROM t WHERE id < 9 ORDER BY id", "1,it's,-1,true,0", "2,,5,false,1", "3,x,5,false,1", "4,it's,-1,true,0")
}
