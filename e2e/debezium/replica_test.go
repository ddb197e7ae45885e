package debezium

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/scratchpg"
)

// pipeline is the source and a server of Skein.
type pipeline struct {
	*source
	skein *harness.DevServer
}

// replica is a schema in Skein with copies of the source's tables, and a consumer for each.
type replica struct {
	schema, connector string
	flags             string

	pipeline  *pipeline
	consumers map[string]*harness.Process
}

func (r *replica) url() string {
	return "postgres://test@" + r.pipeline.skein.Postgres + "/skein?sslmode=disable&search_path=" + r.schema
}

func (r *replica) sql(t *testing.T, text string) []scratchpg.Row {
	t.Helper()
	rows, err := scratchpg.Rows(harness.Context(t), r.url(), text)
	harness.NoError(t, err)
	return rows
}

func (r *replica) has(flag string) bool { return slices.Contains(strings.Fields(r.flags), flag) }

// create makes the schema, and the tables unless the consumers make them.
func (r *replica) create(t *testing.T, p *pipeline, tables ...table) {
	r.pipeline, r.consumers = p, map[string]*harness.Process{}
	r.sql(t, "CREATE SCHEMA "+r.schema)
	if r.has("--create") {
		return
	}
	r.sql(t, createEnum)
	for _, table := range tables {
		r.sql(t, table.create())
	}
}

func (r *replica) consume(t *testing.T, tables ...table) {
	for _, table := range tables {
		arguments := append([]string{"consume", "--addr", r.pipeline.skein.Flight, "--brokers", r.pipeline.broker.Address, "--session-timeout", "6s",
			"--topic", topicOf(r.connector, table.name), "--table", r.schema + "." + table.name}, strings.Fields(r.flags)...)
		if strings.Contains(connectors[r.connector], noSchemas) {
			arguments = append(arguments, table.units...)
		}
		r.consumers[table.name] = harness.Start(t, arguments...)
	}
}

func (r *replica) kill() {
	for _, consumer := range r.consumers {
		consumer.Kill()
	}
}

// awaitEnd waits until a table's consumer has applied its whole topic, or has ended.
func (r *replica) awaitEnd(t *testing.T, table string) (ended bool) {
	t.Helper()
	end := r.pipeline.records(t, topicOf(r.connector, table), 0)
	harness.Eventually(t, "the offsets of "+r.schema+"."+table, func(ctx context.Context) error {
		select {
		case <-r.consumers[table].Exited:
			ended = true
			return nil
		default:
		}
		rows, err := scratchpg.Rows(ctx, r.url(), fmt.Sprintf("SELECT sum(next_offset) FROM skein_offsets_%s HAVING sum(next_offset) IS DISTINCT FROM %d", table, end))
		if err != nil || len(rows) > 0 {
			return fmt.Errorf("%v of %d, error %v", rows, end, err)
		}
		return nil
	})
	return ended
}

// expectNoRejects waits until a table has all records of its topic.
func (r *replica) expectNoRejects(t *testing.T, table string) {
	t.Helper()
	if ended := r.awaitEnd(t, table); ended {
		t.Fatalf("the consumer has ended:\n%s", r.consumers[table].Stderr.String())
	}
	for _, reject := range r.sql(t, "SELECT left(reason, 150) AS reason, count(*), min(right(convert_from(value, 'UTF8'), 1500)) AS sample FROM "+
		table+"_rejects GROUP BY 1 ORDER BY 2 DESC LIMIT 5") {
		t.Errorf("%s rejects: %s\nend of a record: %s", reject["count"], reject["reason"], reject["sample"])
	}
}

// expectSource compares each table with its source.
func (r *replica) expectSource(t *testing.T, tables ...table) {
	for _, table := range tables {
		t.Run(table.name, func(t *testing.T) {
			r.expectNoRejects(t, table.name)
			query := fmt.Sprintf("SELECT * FROM %s ORDER BY %s", table.name, names(table.key))
			if err := r.pipeline.Compare(harness.Context(t), r.url(), query); err != nil {
				t.Error(err)
			}
		})
	}
}
