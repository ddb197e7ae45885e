package consume

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

const columnTypes = "SELECT column_name, data_type FROM information_schema.columns WHERE table_name = 't' ORDER BY ordinal_position"

// sendEach waits for each value before it sends the next.
func (r *rig) sendEach(values ...string) {
	r.t.Helper()
	for _, v := range values {
		r.send(v)
		r.sent++
		r.await("SELECT next_offset FROM skein_offsets_t", fmt.Sprint(r.sent))
	}
}

// renamedSchema has an id, and a text with a name and aliases.
func renamedSchema(name string, aliases ...string) string {
	list := strings.ReplaceAll(fmt.Sprintf("%q", aliases), " ", ",")
	return fmt.Sprintf(`{"type":"record","name":"r","fields":[{"name":"id","type":"int"},{"name":%q,"aliases":%s,"type":"string"}]}`, name, list)
}

func TestAliasesOutlastTheConsumer(t *testing.T) {
	r := start(t, 1, "CREATE TABLE t (id int, name text)", "COMMENT ON COLUMN t.name IS 'mine'")
	url, encode := startRegistry(t, renamedSchema("name"), renamedSchema("title", "name"), renamedSchema("title"),
		renamedSchema("label", "title"), renamedSchema("label"), renamedSchema("name", "label"))
	for i, name := range []string{"name", "title", "title", "label", "label", "name"} {
		c := r.consume("--format", "avro", "--schema-registry", url)
		r.sendEach(string(encode(byte(i+1), object{"id": i, name: name})))
		c.Stop()
	}
	harness.ExpectRows(t, r.skein, "SELECT string_agg(name, ' ' ORDER BY id), count(name) FROM t", "name title title label label name,6")
	harness.ExpectRows(t, r.skein, "SELECT col_description('t'::regclass, 2) = 'mine\n"+`skein consume: {"fields":["title","label"]}'`, "true")
}

func TestNewFieldTakesAFormerName(t *testing.T) {
	r := start(t, 1)
	reused := strings.Replace(renamedSchema("title", "full_name"), `]}`, `,{"name":"name","type":"string"}]}`, 1)
	url, encode := startRegistry(t, renamedSchema("name"), renamedSchema("full_name", "name"), reused)
	c := r.consume("--create", "--add-columns", "--format", "avro", "--schema-registry", url)
	r.sendEach(string(encode(1, object{"id": 1, "name": "a"})), string(encode(2, object{"id": 2, "full_name": "b"})),
		string(encode(3, object{"id": 3, "title": "c", "name": "n"})))
	harness.ExpectRows(t, r.skein, "SELECT id, name, title FROM t ORDER BY id", "1,a,", "2,b,", "3,n,c")
	c.AwaitLog(`column "name" holds two fields`)
}

func TestConsumersShareAliases(t *testing.T) {
	r := start(t, 2, "CREATE TABLE t (id int, name text)")
	url, encode := startRegistry(t, renamedSchema("title", "name"), renamedSchema("title"))
	r.seek("earliest")
	first, second := r.consume("--format", "avro", "--schema-registry", url), r.consume("--format", "avro", "--schema-registry", url)
	harness.Eventually(t, "a partition for each consumer", func(context.Context) error {
		return harness.ContainsAll(first.Stderr.String()+second.Stderr.String(), "partitions [0]", "partitions [1]")
	})
	r.await("SELECT count(current_as_of) FROM skein_offsets_t", "2") // Both have read the table's definition.
	for i := range 2 {
		r.produce(&kgo.Record{Partition: int32(i), Value: encode(byte(i+1), object{"id": i, "title": "x"})})
		r.await("SELECT count(name) FROM t", fmt.Sprint(i+1))
	}
}

func TestLateAliasJoinsColumns(t *testing.T) {
	r := start(t, 1)
	const both = `{"type":"record","name":"r","fields":[{"name":"id","type":"int"},{"name":"title","type":"string"},{"name":"name","type":"string"}]}`
	url, encode := startRegistry(t, renamedSchema("name"), renamedSchema("title"), renamedSchema("title", "name"), both)
	c := r.consume("--create", "--add-columns", "--format", "avro", "--schema-registry", url)
	r.sendEach(string(encode(1, object{"id": 1, "name": "a"})), string(encode(2, object{"id": 2, "title": "b"})), string(encode(3, object{"id": 3, "title": "c"})))
	harness.ExpectRows(t, r.skein, "SELECT * FROM t ORDER BY id", "1,a", "2,b", "3,c")

	r.sendEach(string(encode(4, object{"id": 4, "name": "d", "title": "e"})), string(encode(3, object{"id": 5, "title": "f"})))
	c.AwaitLog("different values in both")
	harness.ExpectRows(t, r.skein, "SELECT * FROM t WHERE id > 3 ORDER BY id", "4,d,e", "5,,f")
}

func TestAliasesOfMembers(t *testing.T) {
	r := start(t, 1, "CREATE TABLE t (l struct('id integer, name text')[])")
	nested := func(schema string) string {
		return `{"type":"record","name":"outer","fields":[{"name":"l","type":{"type":"array","items":` + schema + `}}]}`
	}
	url, encode := startRegistry(t, nested(renamedSchema("title", "name")), nested(renamedSchema("title")))
	for i := range 2 {
		c := r.consume("--format", "avro", "--schema-registry", url)
		r.sendEach(string(encode(byte(i+1), object{"l": []object{{"id": i, "title": "x"}}})))
		c.Stop()
	}
	harness.ExpectRows(t, r.skein, "SELECT (l[1]).id, (l[1]).name FROM t ORDER BY 1", "0,x", "1,x")
}

func TestInferredColumnsWiden(t *testing.T) {
	r := start(t, 1, "SET numeric_rules = 'postgresql'")
	r.consume("--create")
	r.sendEach(`{"id":1,"price":1,"big":9007199254740993,"n":null,"at":"2024-01-02","tags":[]}`,
		`{"id":2,"price":9.99,"big":0.5,"n":5,"at":"2024-01-02T03:04:05","tags":["a"]}`, `{"id":3,"price":"junk"}`, `{"id":4,"n":"word"}`)
	r.await(rejectCodes, "2,22P02")
	harness.ExpectRows(t, r.skein, columnTypes, "id,bigint", "price,double precision", "big,numeric", "n,text", "at,timestamp without time zone", "tags,text[]")
	harness.ExpectRows(t, r.skein, "SELECT id, price, big::text, n, at::text, tags::text FROM t ORDER BY id",
		"1,1,9007199254740993,,2024-01-02 00:00:00,{}", "2,9.99,0.5,5,2024-01-02 03:04:05,{a}", "4,,,word,,")
}

// One bad record must not break the queries of a column. A mixture in the batch that brings a field is no accident.
func TestAddedColumnKeepsItsKind(t *testing.T) {
	r := start(t, 1, "CREATE TABLE t (id int)")
	r.send(`{"id":1,"price":1,"code":1}`, `{"id":"bad"}`, `{"id":2,"code":"A1"}`)
	r.consume("--add-columns")
	r.await("SELECT code FROM t ORDER BY id", "1", "A1")
	r.send(`{"id":3,"price":"n/a"}`, `{"id":4,"price":2}`)
	r.await("SELECT sum(price) FROM t", "3")
	r.await(rejectCodes, "1,22P02", "3,22P02")
}

func TestStrayKeyLeavesTheOthersFindable(t *testing.T) {
	r := start(t, 1)
	r.consume("--create", "--add-columns", "--upsert", "--primary-key", "at")
	r.sendEach(`{"at":"2024-01-02T03:04:05Z","n":1}`, `{"at":"unknown","n":2}`, `{"at":"2024-01-02T03:04:05Z","n":3}`)
	harness.ExpectRows(t, r.skein, "SELECT n FROM t", "3")
	harness.ExpectRows(t, r.skein, rejectCodes, "1,22007")
}

func TestVersionsOutlastAWidenedKey(t *testing.T) {
	r := start(t, 1)
	r.consume("--create", "--upsert", "--primary-key", "day,id", "--version-by", "field:v")
	const key = `"day":"2024-01-02","id":1000000000000000`
	r.sendEach(`{`+key+`,"v":2}`, `{"day":"2024-01-02T03:04:05Z","id":0.5,"v":5}`, `{`+key+`,"v":1}`)
	harness.ExpectRows(t, r.skein, "SELECT v FROM t ORDER BY v", "2", "5")
}

func TestWideningKeepsStoredValues(t *testing.T) {
	r := start(t, 1, "SET numeric_rules = 'postgresql'")
	declared := func(typ, value string) string {
		return `{"schema":{"type":"struct","fields":[{"field":"n","type":"` + typ + `"}]},"payload":{"n":` + value + `,"code":null,"tags":[]}}`
	}
	r.consume("--create")
	r.sendEach(declared("int64", "9007199254740993"), declared("double", "0.5"))
	r.sql(`UPDATE t SET code = '007', tags = '["a[0]"]' WHERE n = 0.5`)
	r.sendEach(`{"code":5,"tags":["b"]}`)
	harness.ExpectRows(t, r.skein, "SELECT n::text, code, to_jsonb(tags) ->> 0 FROM t ORDER BY n::float8", "0.5,007,a[0]", "9007199254740993,,", ",5,b")
}

func TestColumnsThatDoNotWiden(t *testing.T) {
	r := start(t, 1, "CREATE TABLE t (own int)")
	c := r.consume("--add-columns")
	r.sendEach(`{"own":1,"viewed":1,"altered":1,"spared":1,"large":1}`)
	r.sql("CREATE VIEW v AS SELECT viewed FROM t", "ALTER TABLE t ALTER altered TYPE int")
	r.sendEach(`{"own":1.5}`, `{"viewed":1.5}`, `{"altered":1.5}`, `{"own":"junk","spared":"junk"}`)
	r.sql("COMMENT ON COLUMN t.spared IS NULL")
	r.sendEach(`{"spared":1.5}`)
	r.sql("INSERT INTO t (own) SELECT 0 FROM generate_series(1, 1000000)")
	r.sendEach(`{"large":1.5}`)
	r.send(`{"late":1}`, `{"late":1.5}`)
	r.await("SELECT sum(late) FROM t", "2.5")
	r.await(rejectCodes, "1,22P02", "2,22P02", "3,22P02", "4,22P02", "5,22P02", "6,22P02")
	harness.ExpectRows(t, r.skein, columnTypes, "own,integer", "viewed,bigint", "altered,integer", "spared,bigint", "large,bigint", "late,double precision")
	c.AwaitLog(`column "viewed" no longer follows`, "more than 1000000 rows")
}

func TestAddedColumnsHaveTheSourcesDefaults(t *testing.T) {
	r := start(t, 1, "SET numeric_rules = 'postgresql'", "CREATE TABLE t (id int PRIMARY KEY)")
	const debezium = `"name":"io.debezium.`
	schema, after := `{"field":"id","type":"int32"}`, `"id":2`
	var columns, want []string
	for i, v := range [][3]string{
		{`"type":"string"`, `"it's"`, "it's"}, {`"type":"boolean"`, `false`, "false"}, {`"type":"int16"`, `0`, "0"},
		{`"type":"int64"`, `9007199254740993`, "9007199254740993"}, {`"type":"double"`, `1.5`, "1.5"}, {`"type":"bytes"`, `"AP8="`, `\x00ff`},
		{`"name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}`, `"/wE="`, "-2.55"},
		{debezium + `data.VariableScaleDecimal"`, `{"scale":1,"value":"Dw=="}`, "1.5"}, {debezium + `data.Json"`, `"{\"a\":1}"`, `"{""a"": 1}"`},
		{debezium + `time.Date"`, `1`, "1970-01-02"}, {debezium + `time.MicroTimestamp"`, `1`, "1970-01-01 00:00:00.000001"},
		{debezium + `time.ZonedTimestamp"`, `"2024-01-02T03:04:05Z"`, "2024-01-02 03:04:05+00"}, {debezium + `time.MicroTime"`, `1000000`, "00:00:01"},
		{debezium + `time.MicroDuration"`, `60000000`, "00:01:00"}, {`"type":"array","items":{"type":"string"}`, `["a\"b",null]`, `"{""a\""b"",NULL}"`},
		{debezium + `data.Uuid"`, `"017f22e2-79b0-7cc3-98c4-dc0c0c07398f"`, "017f22e2-79b0-7cc3-98c4-dc0c0c07398f"},
		// These stand for functions, or do not fit.
		{debezium + `time.Date"`, `0`, ""}, {debezium + `time.MicroTimestamp"`, `0`, ""}, {debezium + `time.MicroTime"`, `0`, ""},
		{debezium + `time.ZonedTimestamp"`, `"1970-01-01T00:00:00.000000Z"`, ""}, {debezium + `data.Uuid"`, `"00000000-0000-0000-0000-000000000000"`, ""},
		{`"type":"int32","parameters":{"__debezium.source.column.type":"SERIAL"}`, `0`, ""}, {`"type":"int32"`, `"word"`, ""},
	} {
		schema, after = schema+fmt.Sprintf(`,{"field":"c%d",%s,"default":%s}`, i, v[0], v[1]), after+fmt.Sprintf(`,"c%d":null`, i)
		columns, want = append(columns, fmt.Sprintf("c%d::text", i)), append(want, v[2])
	}
	r.send(`{"op":"c","after":{"id":1}}`, `{"schema":{"type":"struct","fields":[{"field":"after","fields":[`+schema+`]}]},"payload":{"op":"c","after":{`+after+`}}}`)
	c := r.consume("--debezium", "--add-columns")
	r.awaitOffset(2)
	harness.ExpectRows(t, r.skein, "SELECT "+strings.Join(columns, ", ")+" FROM t ORDER BY id", strings.Join(want, ","), strings.Repeat(",", len(want)-1))
	c.AwaitLog(`"c2" has the default zero`, `"c16" has a default in the records' schema that Debezium sends`, `"c22" has a default in the records' schema that is too long`)
}

func TestKeyFormat(t *testing.T) {
	r := start(t, 1, "CREATE TABLE t (id int PRIMARY KEY)")
	r.send(`{"id":1234}`, `{"id":825373492}`)
	r.produce(&kgo.Record{Key: []byte("1234")}, &kgo.Record{Key: []byte("123")})
	c := r.consume("--upsert", "--key-format", "int32")
	r.await(rejectCodes, "3,22P04")
	harness.ExpectRows(t, r.skein, "SELECT id FROM t", "1234")
	c.Stop()
	r.produce(&kgo.Record{Key: []byte("1234")})
	r.consume("--upsert").AwaitLog("could be a binary number")
}

func TestSchemaIDsInHeaders(t *testing.T) {
	r := start(t, 1, "CREATE TABLE t (id int PRIMARY KEY, name text CHECK (name <> 'bad'))")
	url, encode := startRegistry(t, `"int"`, renamedSchema("name"))
	record := func(id int, name string) *kgo.Record {
		key, value := encode(1, id), encode(2, object{"id": id, "name": name})
		return &kgo.Record{Key: key[5:], Value: value[5:], Headers: []kgo.RecordHeader{{Key: "__key_schema_id", Value: key[:5]}, {Key: "__value_schema_id", Value: value[:5]}}}
	}
	tombstone, apicurio := record(1, ""), record(4, "d")
	tombstone.Value, apicurio.Headers = nil, []kgo.RecordHeader{{Key: "apicurio.value.contentId", Value: []byte{7: 2}}}
	r.produce(record(1, "a"), record(2, "b"), tombstone, record(3, "bad"), apicurio)
	r.consume("--upsert", "--format", "avro", "--schema-registry", url)
	r.await("SELECT * FROM t ORDER BY id", "2,b", "4,d")
	r.await("SELECT encode(key, 'hex'), encode(value, 'hex') FROM t_rejects", fmt.Sprintf("%x,%x", encode(1, 3), encode(2, object{"id": 3, "name": "bad"})))
}

func TestUnionsAsKeys(t *testing.T) {
	r := start(t, 1)
	url, _ := startRegistry(t, `["string",{"type":"enum","name":"E","symbols":["a"]}]`)
	text, symbol := []byte("\x00\x00\x00\x00\x01\x00\x02a"), []byte("\x00\x00\x00\x00\x01\x02\x00")
	r.produce(kgo.KeySliceRecord(text, []byte(`{"n":1}`)), kgo.KeySliceRecord(symbol, []byte(`{"n":2}`)), &kgo.Record{Key: symbol})
	r.consume("--create", "--upsert", "--primary-key", "k", "--key-format", "avro", "--schema-registry", url)
	r.awaitOffset(3)
	harness.ExpectRows(t, r.skein, "SELECT n FROM t", "1")
}

func TestAliasesWithoutOwnership(t *testing.T) {
	r := start(t, 1, "CREATE TABLE t (id int, name text)", "CREATE USER boss SUPERUSER PASSWORD '"+password+"'", "CREATE USER feeder PASSWORD '"+password+"'",
		"REVOKE pg_all_access FROM PUBLIC")
	r.seek("earliest")
	r.sql("GRANT INSERT ON t, t_rejects TO feeder", "GRANT SELECT, INSERT, UPDATE, DELETE ON skein_offsets_t TO feeder")
	r.server.Stop()
	r.startSkein("--auth", "users")
	r.skein = harness.DialAs(t, r.addr, client.Access{User: "boss", Password: password})
	url, encode := startRegistry(t, renamedSchema("title", "name"), renamedSchema("title"))
	c := r.consume("--format", "avro", "--schema-registry", url, "--user", "feeder", "--password-file", harness.PasswordFile(t, password))
	r.sendEach(string(encode(1, object{"id": 1, "title": "a"})), string(encode(2, object{"id": 2, "title": "b"})))
	harness.ExpectRows(t, r.skein, "SELECT name FROM t ORDER BY id", "a", "b")
	c.AwaitLog(`COMMENT ON COLUMN "public"."t"."name" IS 'skein consume: {"fields":["title"]}'`)
}

// Until the upgrade is finalized, a rewritten table would no longer match its offsets.
func TestNoRewriteDuringUpgradeFrom05(t *testing.T) {
	r := start(t, 1)
	r.server.Stop()
	r.data = harness.Unpack(t, "15cc590", "dev")
	r.startSkein()
	c := r.consume("--create")
	r.sendEach(`{"n":1}`, `{"n":1.5}`, `{"n":2}`)
	r.await(rejectCodes, "1,22P02")
	c.AwaitLog("would part the table from its offsets")
}
