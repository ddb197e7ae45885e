package consume

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
)

var batchSeed = flag.Uint64("batch-seed", 1, "seed of the histories of TestTableDoesNotDependOnBatches")

const historyLength = 16

// delivery is a history with its own topic, table and consumer.
type delivery struct {
	name    string
	flags   []string
	records []*kgo.Record
	// cuts has the numbers of records after which a batch ends. restart is one of them, or 0.
	cuts     []int
	restart  int
	sent     int
	consumer *harness.Process
}

func TestTableDoesNotDependOnBatches(t *testing.T) {
	r, random := start(t, 1, "SET numeric_rules = 'postgresql'"), rand.New(rand.NewPCG(*batchSeed, 0))
	var schemas []string
	var groups [][]*delivery
	for i, format := range []string{"json", "connect", "avro"} {
		for j, mode := range []string{"append", "upsert", "debezium"} {
			origin := []string{"grown", "given", "created"}[(i+j+int(*batchSeed%3))%3]
			h := &history{t: t, random: random, format: format, mode: mode, stable: origin == "created", schemas: &schemas}
			groups = append(groups, r.deliveries(h, origin))
		}
	}
	url, _ := startRegistry(t, schemas...)
	all := slices.Concat(groups...)
	for n := 1; n <= historyLength; n++ {
		due := slices.DeleteFunc(slices.Clone(all), func(d *delivery) bool { return !slices.Contains(d.cuts, n) })
		for _, d := range due {
			r.deliver(d, n, url)
		}
		for _, d := range due {
			r.awaitDelivery(d, n)
		}
	}
	for _, group := range groups {
		want := r.outcome(group[0])
		for _, d := range group[1:] {
			if diff := cmp.Diff(want, r.outcome(d)); diff != "" {
				t.Errorf("seed %d: -%s +%s, with the cuts %v:\n%s\n%s", *batchSeed, group[0].name, d.name, d.cuts, diff, d)
			}
		}
	}
}

// deliveries returns a history as single records, as a backlog, and in random batches with a restart.
func (r *rig) deliveries(h *history, origin string) (all []*delivery) {
	records := h.records(historyLength)
	flags := map[string][]string{"grown": {"--create", "--add-columns"}, "given": {"--add-columns"}, "created": {"--create"}}[origin]
	if h.mode != "append" {
		flags = append(flags, "--"+h.mode)
	}
	var singles, some []int
	for n := 1; n <= historyLength; n++ {
		if singles = append(singles, n); n == historyLength || h.random.IntN(4) == 0 {
			some = append(some, n)
		}
	}
	for i, cuts := range [][]int{singles, {historyLength}, some} {
		d := &delivery{name: strings.Join([]string{h.format, h.mode, origin, []string{"live", "backlog", "cut"}[i]}, "_"), flags: flags, records: records, cuts: cuts}
		if i == 2 {
			d.restart = pick(h, cuts...)
		}
		_, err := r.admin.CreateTopic(harness.Context(r.t), 1, 1, nil, d.name)
		harness.NoError(r.t, err)
		if origin == "given" { // The server refuses appends that repeat an id.
			r.sql("CREATE TABLE " + d.name + " (id int PRIMARY KEY)")
		}
		all = append(all, d)
	}
	return all
}

// deliver sends the records before the nth in one request.
func (r *rig) deliver(d *delivery, n int, registry string) {
	var batch []*kgo.Record
	for _, record := range d.records[d.sent:n] {
		batch = append(batch, &kgo.Record{Topic: d.name, Key: record.Key, Value: record.Value})
	}
	if d.consumer != nil && n == d.restart {
		d.consumer.Stop()
		d.consumer = nil
	}
	r.produce(batch...)
	if d.sent = n; d.consumer != nil {
		return
	}
	flags := slices.Concat(d.flags, []string{"--topic", d.name, "--table", d.name, "--session-timeout", "30s"})
	if strings.HasPrefix(d.name, "avro") {
		flags = append(flags, "--format", "avro", "--schema-registry", registry)
	}
	d.consumer = r.consume(flags...)
}

// awaitDelivery waits until the first n records are stored. Each step forward renews the deadline, because a backlog changes
// its table many times, and all consumers share one server.
func (r *rig) awaitDelivery(d *delivery, n int) {
	reached := 0
	for reached < n {
		harness.Eventually(r.t, "the offset of "+d.name, func(ctx context.Context) error {
			rows, err := harness.Query(ctx, r.skein, "SELECT next_offset FROM skein_offsets_"+d.name)
			if next, _ := strconv.Atoi(strings.Join(rows, " ")); err == nil && next > reached {
				reached = next
				return nil
			}
			r.expectRunning(d.consumer)
			return fmt.Errorf("%q (%v), want %d", rows, err, n)
		})
	}
	if reached != n {
		r.t.Fatalf("%s has the offset %d after %d records", d.name, reached, n)
	}
}

// outcome returns the columns, the rows and the rejects.
func (r *rig) outcome(d *delivery) (lines []string) {
	names, err := harness.Query(harness.Context(r.t), r.skein, "SELECT column_name FROM information_schema.columns WHERE table_name = '"+d.name+"' ORDER BY ordinal_position")
	harness.NoError(r.t, err)
	for _, query := range []string{
		"SELECT attname, format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = '%s'::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum",
		"SELECT ARRAY[" + strings.Join(names, "::text, ") + "::text]::text FROM %s ORDER BY 1",
		"SELECT record_offset, sqlstate, reason FROM %s_rejects ORDER BY 1",
	} {
		rows, err := harness.Query(harness.Context(r.t), r.skein, fmt.Sprintf(query, d.name))
		harness.NoError(r.t, err)
		for _, row := range rows {
			lines = append(lines, strings.ReplaceAll(row, d.name, "t"))
		}
	}
	return lines
}

func (d *delivery) String() string {
	text := ""
	for i, record := range d.records {
		text += fmt.Sprintf("%d: %s => %q\n", i, record.Key, record.Value)
	}
	return text
}
