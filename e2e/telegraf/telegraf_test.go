package telegraf

import (
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

const (
	foreignKeys = "tags_as_foreign_keys = true\n"
	jsonb       = "tags_as_jsonb = true\nfields_as_jsonb = true\n"
)

var layouts = map[string]string{
	"plain":                   "",
	"foreign keys":            foreignKeys,
	"jsonb":                   jsonb,
	"jsonb with foreign keys": jsonb + foreignKeys + "foreign_tag_constraint = true",
	"templates": `timestamp_column_type = "timestamp with time zone"
		create_templates = ['CREATE TABLE {{.table}} ({{.columns}})', 'CREATE INDEX ON {{.table}} (host, time)']`,
}

func startSkein(t *testing.T) string {
	return harness.StartDev(t, ":memory:", "--postgres", "127.0.0.1:0").Postgres
}

func TestLayouts(t *testing.T) {
	for name, settings := range layouts {
		for _, connections := range []int{1, 4} {
			t.Run(fmt.Sprint(name, "/", connections, " connections"), func(t *testing.T) {
				t.Parallel()
				w := newTwins(t, startSkein(t), settings)
				a := w.addAgent(connections)
				for range 5 {
					a.flush(w.next())
				}
				w.awaitSame()
				if n := w.oracle.losses(); n > 0 {
					t.Errorf("Telegraf has discarded data %d times with PostgreSQL", n)
				}
			})
		}
	}
}

// startCluster returns three workers and a gateway, and the gateway's address for PostgreSQL clients.
func startCluster(t *testing.T) (*harness.Cluster, string) {
	c := harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 1)
	address := harness.FreePorts(t, 1)[0]
	c.GatewayArgs[0] = append(c.GatewayArgs[0], "--postgres", address)
	c.StartAll()
	c.AwaitAll()
	return c, address
}

// The agents of a fleet create the same table, columns and tags at the same time.
//
// With one connection, a batch is one transaction. It can deadlock in PostgreSQL too, if it has several measurements,
// or both new columns and new rows of tags. The cases avoid that, because Telegraf may then lose rows.
func TestSeveralAgents(t *testing.T) {
	for _, c := range []struct {
		layout      string
		connections int
	}{{"plain", 1}, {"plain", 4}, {"foreign keys", 4}, {"jsonb with foreign keys", 1}} {
		t.Run(fmt.Sprint(c.layout, "/", c.connections, " connections"), func(t *testing.T) {
			t.Parallel()
			_, address := startCluster(t)
			w := newTwins(t, address, layouts[c.layout])
			w.names = measurements[:1]
			agents := []*agent{w.addAgent(c.connections), w.addAgent(c.connections), w.addAgent(c.connections)}
			for range 5 {
				for _, a := range agents {
					a.flush(w.next())
				}
			}
			w.awaitSame()
		})
	}
}

// Agents with tags of their own never wait for each other in PostgreSQL, in whichever order they write their tables.
func TestAgentsOfSeveralHosts(t *testing.T) {
	t.Parallel()
	_, address := startCluster(t)
	w := newTwins(t, address, foreignKeys)
	w.batches = growingBatches
	agents := []*agent{w.addAgent(1), w.addAgent(1), w.addAgent(1)}
	agents[0].flush(w.toOracle(w.batch(1000)))
	w.awaitSame()
	for range 4 {
		for i, a := range agents {
			w.host = fmt.Sprint("host", i)
			a.flush(w.next())
		}
	}
	w.awaitSame()
	for _, a := range agents {
		if strings.Contains(a.log.String(), "SQLSTATE") {
			t.Error("a statement has failed")
		}
	}
}

// Each worker is killed in turn, while Telegraf writes. A batch whose commit gets no reply may be stored twice.
func TestKilledWorkers(t *testing.T) {
	for _, connections := range []int{1, 4} {
		t.Run(fmt.Sprint(connections, " connections"), func(t *testing.T) {
			t.Parallel()
			c, address := startCluster(t)
			w := newTwins(t, address, layouts["jsonb"])
			w.names, w.repeats = measurements[:1], true
			a := w.addAgent(connections)
			a.flush(w.next())
			w.awaitSame()
			for i := range c.Workers {
				for range 3 {
					a.flush(w.next())
				}
				c.Workers[i].Kill()
				a.flush(w.next())
				w.awaitSame()
				c.StartWorker(i)
				c.AwaitWorker(i)
			}
		})
	}
}

// Telegraf discards the metrics of a measurement that the server refuses, and keeps the others of the batch.
func TestRefusedMetrics(t *testing.T) {
	t.Parallel()
	w := newTwins(t, startSkein(t), "")
	a := w.addAgent(1)
	a.flush(w.toOracle(w.line("disk", `free=1i,label="a"`)))
	refused := []string{`free="much"`, "free=18446744073709551615u", "label=\"a\x00b\"", "label=\"\xff\""}
	for _, fields := range refused {
		a.flush(w.toOracle(w.batch(20) + w.line("disk", fields)))
	}
	a.flush(w.toOracle(w.line("disk", "free=2i")))
	w.awaitSame()
	if w.losses() != len(refused) {
		t.Errorf("Telegraf has discarded data %d times, want %d", w.losses(), len(refused))
	}
}

func TestRestart(t *testing.T) {
	for _, layout := range []string{"plain", "foreign keys"} {
		t.Run(layout, func(t *testing.T) {
			t.Parallel()
			data, address := t.TempDir(), harness.FreePorts(t, 1)[0]
			server := harness.StartDev(t, data, "--postgres", address)
			w := newTwins(t, address, layouts[layout])
			a := w.addAgent(1)
			for _, end := range []func(*harness.Process){(*harness.Process).Stop, (*harness.Process).Kill} {
				a.flush(w.next())
				a.awaitFlushed()
				end(server.Process)
				a.flushInVain(w.next())
				server = harness.StartDev(t, data, "--postgres", address)
			}
			a.flush(w.next())
			w.awaitSame()
		})
	}
}
