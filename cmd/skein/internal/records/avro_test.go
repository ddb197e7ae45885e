package records

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"skein/cmd/skein/internal/records/registry"
)

// registryOf serves schemas with the ids 1, 2 and so on.
func registryOf(t *testing.T, schemas ...string) (_ *registry.Client, down *atomic.Bool) {
	down = new(atomic.Bool)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var id int
		switch _, err := fmt.Sscanf(r.URL.Path, "/schemas/ids/%d", &id); {
		case down.Load():
			w.WriteHeader(http.StatusServiceUnavailable)
		case err != nil || id > len(schemas):
			http.Error(w, `{"error_code":40403}`, http.StatusNotFound)
		default:
			_ = json.NewEncoder(w).Encode(map[string]string{"schema": schemas[id-1]})
		}
	}))
	t.Cleanup(server.Close)
	c, err := registry.New(registry.Config{URL: server.URL, Lag: time.Millisecond})
	must(t, err)
	return c, down
}

// avroOf returns a message of integers and strings.
func avroOf(id byte, values ...any) string {
	p := []byte{0, 0, 0, 0, id}
	for _, v := range values {
		if s, ok := v.(string); ok {
			p = append(binary.AppendVarint(p, int64(len(s))), s...)
		} else {
			p = binary.AppendVarint(p, int64(v.(int)))
		}
	}
	return string(p)
}

func TestAvroEvolution(t *testing.T) {
	c, _ := registryOf(t, `"long"`, `{"type":"record","name":"r","fields":[{"name":"a","type":"int"}]}`,
		`{"type":"record","name":"r","fields":[{"name":"u","type":["null","int","string"]},{"name":"a","type":"long"}]}`)
	o := Options{Registry: c, Upsert: true, KeyColumn: "k"}
	older, newer := avroOf(1, 1)+" => "+avroOf(2, 5), avroOf(1, 2)+" => "+avroOf(3, 2, "12", 1<<40)
	table := inferred(t, o, nil, older, newer)
	same(t, table, "a bigint; u jsonb; k bigint KEY")
	expect(t, decoderOf(t, table, o), older, "[a=5 k=1]",
		avroOf(2), "22P04", avroOf(2, 1, 1), "22P04", avroOf(9, 1), "42704", `{"a":1}`, "22P04",
		newer, `[a=1099511627776 u="12" k=2]`, avroOf(1, 3)+" => ", "delete[k=3]", "4 => ", "delete[k=4]")
}

func TestRegistryOutageRejectsNothing(t *testing.T) {
	c, down := registryOf(t, `"long"`)
	o := Options{Registry: c, Upsert: true, KeyColumn: "k", ValueColumn: "v"}
	d := decoderOf(t, "k bigint KEY; v jsonb", o)
	down.Store(true)
	for _, text := range []string{avroOf(1, 1), avroOf(1, 1) + " => "} {
		_, err := d.Decode(t.Context(), recordsOf(text))
		same(t, isOutage(err), true)
	}
	_, _, err := Infer(t.Context(), recordsOf(avroOf(1, 1)), o, nil)
	same(t, isOutage(err), true)
	down.Store(false)
	expect(t, d, avroOf(1, 1)+" => "+avroOf(1, 2), "[k=1 v=2]")
}

func TestDebeziumInAvro(t *testing.T) {
	c, _ := registryOf(t, `{"type":"record","name":"Key","fields":[{"name":"d","type":{"type":"int","connect.name":"io.debezium.time.Date"}}]}`,
		`{"type":"record","name":"Envelope","namespace":"db.t","fields":[{"name":"before","type":["null",{"type":"record","name":"Value","fields":[
		{"name":"d","type":{"type":"int","connect.name":"io.debezium.time.Date"}},
		{"name":"ts","type":["null",{"type":"long","connect.name":"io.debezium.time.MicroTimestamp"}]},
		{"name":"n","type":{"type":"bytes","logicalType":"decimal","precision":5,"scale":1,"connect.name":"org.apache.kafka.connect.data.Decimal"}},
		{"name":"v","type":{"type":"record","name":"V","connect.name":"io.debezium.data.VariableScaleDecimal",
			"fields":[{"name":"scale","type":"int"},{"name":"value","type":"bytes"}]}},
		{"name":"b","type":"bytes"}]}]},{"name":"after","type":["null","Value"]},{"name":"op","type":"string"}]}`)
	o := Options{Registry: c, Debezium: true}
	create := avroOf(1, 1) + " => " + avroOf(2, 0, 1, 1, 1, 7, "\xff", 3, "\x05", "a", "c")
	table := inferred(t, o, nil, create)
	same(t, table, "d date KEY; ts timestamp(6); n decimal(5,1); v numeric; b bytea")
	expect(t, decoderOf(t, table, o), create, "[d=1970-01-02 ts=1970-01-01T00:00:00.000007 n=-0.1 v=0.005 b=YQ==]",
		avroOf(2, 0, 1, 1, 0, "\x0a", 0, "\x02", toast[1:len(toast)-1], "u"), "update[d=1970-01-02 n=1 v=2]",
		avroOf(1, 2)+" => ", "delete[d=1970-01-03]")
}

func TestExpandingRecordsEndAPrefix(t *testing.T) {
	const symbolBytes = 32 << 10
	c, _ := registryOf(t, `{"type":"enum","name":"e","symbols":["`+strings.Repeat("x", symbolBytes)+`"]}`)
	d := decoderOf(t, "v text", Options{Registry: c, ValueColumn: "v"})
	b, err := d.DecodePrefix(t.Context(), slices.Repeat(recordsOf(avroOf(1, 0)), 2*prefixBytes/symbolBytes))
	must(t, err)
	same(t, b.Records*symbolBytes <= prefixBytes+blockBytes, true)
	same(t, []int{len(b.Steps[0].Records), len(b.Skipped), len(b.Rejects)}, []int{b.Records, 0, 0})
}
