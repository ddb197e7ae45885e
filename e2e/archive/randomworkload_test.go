package archive

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"skein/catalog"
	"skein/e2e/internal/harness"
	"skein/e2e/internal/randomsql"
	"skein/internal/metastore"
)

// fixedTables are hidden from the random definitions. Each transfer writes to the first three.
var fixedTables = []string{
	"CALL skein.set_setting('auto_split', 'false')", // Only the workload may change the catalog.
	"CREATE SCHEMA fixed",
	"CREATE TABLE fixed.accounts (id int PRIMARY KEY, balance int) WITH (tablets = 2)",
	"CREATE TABLE fixed.ledger (id bigserial PRIMARY KEY, account int) WITH (tablets = 1)",
	"CREATE TABLE fixed.bag (n int, x double precision) PARTITION BY HASH (n) WITH (tablets = 2)",
	"CREATE TABLE fixed.idle0 (n int PRIMARY KEY) WITH (tablets = 2)",
	"CREATE TABLE fixed.idle1 (n int) WITH (tablets = 1)",
	"INSERT INTO fixed.accounts SELECT n, 0 FROM generate_series(0, 19) g(n)",
	"CREATE MATERIALIZED VIEW fixed.totals WITH (refresh = 'incremental', tablets = 1) AS SELECT id % 5 AS branch, sum(balance) FROM fixed.accounts GROUP BY 1",
}

// observation is the catalog after a statement or a transaction.
type observation struct {
	*snapshot
	cause string
}

// history changes a source at random. One session changes the definitions, so the history knows all their states.
// Other sessions write rows meanwhile.
type history struct {
	t         *testing.T
	source    *database
	random    *rand.Rand
	generator *randomsql.Generator
	definer   writer
	writers   [2]writer
	seen      []observation
	log       []string
}

func newHistory(source *database, seed uint64) *history {
	h := &history{t: source.t, source: source, random: rand.New(rand.NewPCG(seed, 1)), generator: randomsql.New(seed)}
	source.exec(fixedTables...)
	h.connect()
	h.observe("")
	h.t.Cleanup(func() {
		if h.t.Failed() || testing.Verbose() {
			h.t.Log("the history:\n" + strings.Join(h.log, "\n"))
		}
	})
	return h
}

func (h *history) connect() {
	for i := range h.writers {
		h.writers[i] = flightWriter(h.t, h.source.address)
	}
	if node := h.source.node; node != nil && node.Postgres != "" {
		h.definer = postgresWriter(h.t, node.Postgres)
	} else {
		h.definer = flightWriter(h.t, h.source.address)
	}
}

func (h *history) last() observation { return h.seen[len(h.seen)-1] }

func (h *history) observe(cause string) {
	h.seen = append(h.seen, observation{h.source.describe(), cause})
	h.log = append(h.log, fmt.Sprint(h.last().at, " after ", strings.ReplaceAll(cause, "\n", `\n`)))
}

func (h *history) oneIn(n int) bool { return h.random.IntN(n) == 0 }

func anyOf[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }

// changeable returns the catalog without the fixed tables.
func (h *history) changeable() *metastore.MetaSnapshot {
	c := h.last().catalog
	return &metastore.MetaSnapshot{
		Views: c.Views, Objects: c.Objects, Users: c.Users,
		Tables:    slices.DeleteFunc(slices.Clone(c.Tables), func(t *catalog.Table) bool { return t.Schema == "fixed" || t.Name == "ticks" }),
		Sequences: slices.DeleteFunc(slices.Clone(c.Sequences), func(q *metastore.SequenceState) bool { return q.Schema == "fixed" }),
		Schemas:   slices.DeleteFunc(slices.Clone(c.Schemas), func(s metastore.Schema) bool { return s.Name == "fixed" }),
	}
}

// nextDefinition returns statements that are separated by "; ".
func (h *history) nextDefinition() string {
	if h.oneIn(20) {
		return "REFRESH MATERIALIZED VIEW fixed.totals"
	}
	for {
		kind, script := h.generator.Next(h.changeable())
		// The writers insert enough. Without history, the source could not tell what a restore must give.
		if kind != "insert" && !strings.Contains(script, "history_retention = 0") {
			return strings.Replace(script, "-1 microsecond", anyOf(h.random, h.seen[max(0, len(h.seen)-8):]).at.String(), 1)
		}
	}
}

// writes returns n statements, most of them for the tables that a script names.
func (h *history) writes(n int, script string) (statements []string) {
	all := slices.DeleteFunc(h.changeable().Tables, func(t *catalog.Table) bool { return t.View != nil })
	named := slices.DeleteFunc(slices.Clone(all), func(t *catalog.Table) bool { return !strings.Contains(script, randomsql.Name(t)) })
	for range n {
		if len(named) > 0 && !h.oneIn(3) {
			statements = append(statements, h.generator.Write(anyOf(h.random, named)))
		} else if len(all) > 0 {
			statements = append(statements, h.generator.Write(anyOf(h.random, all)))
		}
	}
	return statements
}

// transfer also changes some of many equal rows. SQL takes 0 and -0 for equal, but a restore must not.
func (h *history) transfer() []string {
	account, n := h.random.IntN(20), h.random.IntN(3)
	return []string{
		fmt.Sprintf("UPDATE fixed.accounts SET balance = balance + 1 WHERE id = %d; INSERT INTO fixed.ledger (account) VALUES (%[1]d)", account),
		fmt.Sprintf(anyOf(h.random, []string{
			"INSERT INTO fixed.bag VALUES (%d, '0'), (%[1]d, '0'), (%[1]d, '-0'), (%[1]d, 'NaN'), (0, NULL)",
			"DELETE FROM fixed.bag WHERE n = %d AND random() < 0.5",
			"UPDATE fixed.bag SET x = -x WHERE n = %d AND random() < 0.5",
		}), n),
	}
}

func (h *history) ending() string {
	if h.oneIn(8) {
		return "ROLLBACK"
	}
	return "COMMIT"
}

// step runs a script of definitions while the writers work. If crash is not nil, step calls it in the midst of that.
func (h *history) step(crash func()) {
	script := h.nextDefinition()
	changes := h.changes(script)
	// All writes are drawn first. They could otherwise put expired times into a column that is about to get a ttl.
	work := make([][]func(), len(changes))
	begun := make(chan struct{}, len(changes)*len(h.writers))
	for i := range work {
		for w := range h.writers {
			singles, together, end := h.writes(1, script), append(h.transfer(), h.writes(2, "")...), h.ending()
			work[i] = append(work[i], func() {
				for _, statement := range singles {
					h.writers[w].try(statement)
				}
				begun <- struct{}{}
				h.writers[w].transaction(together, end)
			})
		}
	}
	var running sync.WaitGroup
	defer running.Wait()
	for i, change := range changes {
		var outcome string
		for _, f := range append(work[i], func() { outcome = change() }) {
			running.Go(f)
		}
		if i == 0 && crash != nil {
			<-begun
			crash()
			running.Wait()
			h.settle()
		}
		running.Wait() // A running statement may have reserved values of a sequence that it will give back.
		h.observe(outcome)
	}
}

// changes divides a script into atomic changes. Each returns its statements and their outcomes.
func (h *history) changes(script string) (all []func() string) {
	statements := strings.Split(script, "; ")
	if h.oneIn(3) && !strings.Contains(script, "UNDROP") && !strings.HasPrefix(script, "CALL") {
		statements = slices.Concat(h.writes(1, script), statements, h.writes(2, script))
		if second := h.nextDefinition(); !strings.Contains(second, "UNDROP") && !strings.HasPrefix(second, "CALL") {
			statements = append(statements, strings.Split(second, "; ")...)
		}
		end := h.ending()
		return append(all, func() string {
			return fmt.Sprint(h.definer.transaction(statements, end), " ", strings.Join(statements, "; "))
		})
	}
	for _, statement := range statements {
		all = append(all, func() string { return "[" + h.definer.try(statement) + "] " + statement })
	}
	return all
}

// settle waits until a statement that a crash has cut off can change the catalog no more.
func (h *history) settle() {
	h.connect()
	harness.Until(h.t, h.source.sql, "SELECT count(*) FROM skein.jobs WHERE state = 'running'", "0")
	harness.Eventually(h.t, "the end of write locks", func(context.Context) error {
		now := int64(h.source.now()) / 1000 // An expired lock stays until a writer releases it.
		if slices.ContainsFunc(h.source.catalog().Tables, func(t *catalog.Table) bool { return t.Lock != nil && t.Lock.UntilUnixMS >= now }) {
			return errors.New("a table is locked")
		}
		return nil
	})
}

// wake writes to one of the tables that are otherwise left asleep.
func (h *history) wake(table int) {
	harness.Eventually(h.t, "writing to an idle table", func(ctx context.Context) error {
		_, err := h.source.sql.Exec(ctx, fmt.Sprintf("INSERT INTO fixed.idle%d VALUES (%d) ON CONFLICT DO NOTHING", table, len(h.seen)))
		return err
	})
}
