//go:build unix

package cold

import (
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// table is a table with cold rows, its model, and the only client that writes to it.
type table struct {
	name   string
	conn   *client.Client
	random *rand.Rand
	logf   func(string, ...any)
	hangs  func() // is called before a statement is given up

	rows   map[int]int // n by id
	nextID int
	writes int
	cools  bool
}

// createTables creates a table of each kind that cools in its own way.
func (c *cluster) createTables(seed uint64) (tables []*table) {
	harness.MustCreate(c.T, c.admin, "CREATE TABLE writes (id text PRIMARY KEY) WITH (tablets = 1, replicas = 3)")
	for i, d := range []struct{ name, key, options string }{
		{"keyed", "PRIMARY KEY", "tablets = 2"},
		{"keyless", "", "tablets = 1"},
		{"sorted", "", "tablets = 1, sort_key = 'n, id'"},
	} {
		harness.MustCreate(c.T, c.admin, fmt.Sprintf("CREATE TABLE %s (id bigint %s, n bigint, text text) WITH (%s, replicas = 3, cold_after = '0', history_retention = '0')",
			d.name, d.key, d.options))
		t := &table{
			name: d.name, conn: harness.Dial(c.T, c.Flight), random: rand.New(rand.NewPCG(seed, uint64(i))),
			logf: c.T.Logf, hangs: c.dumpStacks, rows: map[int]int{}, cools: true,
		}
		harness.NoError(c.T, t.insert(harness.Context(c.T), 1000))
		tables = append(tables, t)
	}
	return tables
}

// stepTimeout is longer than any fault, with the waits that it causes.
const stepTimeout = 3 * harness.Timeout / 2

var errHangs = errors.New("the statement has not ended")

// step runs a random statement to its end.
func (t *table) step(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer time.AfterFunc(stepTimeout, func() { t.hangs(); cancel(errHangs) }).Stop()
	from := t.random.IntN(t.nextID)
	to, every := from+1+t.random.IntN(t.nextID/2), 1+t.random.IntN(4)
	where := fmt.Sprintf("id >= %d AND id < %d AND id %% %d = 0", from, to, every)
	matches := func(id int) bool { return id >= from && id < to && id%every == 0 }
	switch roll := t.random.IntN(16); {
	case roll < 3:
		return t.insert(ctx, 1+t.random.IntN(600))
	case roll < 5:
		for id := range t.rows {
			if matches(id) {
				t.rows[id]++
			}
		}
		return t.write(ctx, "UPDATE "+t.name+" SET n = n + 1 WHERE "+where)
	case roll < 7:
		maps.DeleteFunc(t.rows, func(id, _ int) bool { return matches(id) })
		return t.write(ctx, "DELETE FROM "+t.name+" WHERE "+where)
	case roll < 10:
		return t.check(ctx)
	case roll == 10 || roll < 14 && !t.cools:
		return t.setCooling(ctx, !t.cools)
	}
	return t.exec(ctx, "VACUUM "+t.name)
}

func (t *table) insert(ctx context.Context, count int) error {
	first := t.nextID
	for t.nextID += count; count > 0; count-- {
		id := t.nextID - count
		t.rows[id] = id % 10
	}
	return t.write(ctx, fmt.Sprintf("INSERT INTO %s SELECT id, id %% 10, md5(id::text) FROM generate_series(%d, %d) g(id)", t.name, first, t.nextID-1))
}

func (t *table) setCooling(ctx context.Context, cools bool) error {
	if t.cools = cools; cools {
		return t.exec(ctx, "ALTER TABLE "+t.name+" SET (cold_after = '0')")
	}
	return t.exec(ctx, "ALTER TABLE "+t.name+" RESET (cold_after)")
}

// write runs a statement exactly once. A key in the same transaction tells whether an attempt with an unknown outcome has committed.
func (t *table) write(ctx context.Context, statement string) error {
	t.writes++
	attempts := 0
	return t.repeat(ctx, statement, func() error {
		attempts++
		_, err := t.conn.Exec(ctx, fmt.Sprintf("BEGIN; INSERT INTO writes VALUES ('%s %d'); %s; COMMIT", t.name, t.writes, statement))
		if err == nil {
			return nil
		}
		if _, failure := t.conn.Exec(ctx, "ROLLBACK"); failure != nil || harness.SQLState(err) == "23505" && attempts > 1 {
			return failure
		}
		return err
	})
}

// exec runs a statement that may be repeated.
func (t *table) exec(ctx context.Context, statement string) error {
	return t.repeat(ctx, statement, func() error {
		_, err := t.conn.Exec(ctx, statement)
		return err
	})
}

// repeat calls attempt until it succeeds, or fails in a way that no fault explains.
func (t *table) repeat(ctx context.Context, statement string, attempt func() error) error {
	pace := time.NewTicker(100 * time.Millisecond)
	defer pace.Stop()
	for last := error(nil); ; <-pace.C {
		err := attempt()
		switch {
		case err == nil:
			return nil
		case isFatal(err) || ctx.Err() != nil:
			return fmt.Errorf("%s: %w", statement, errors.Join(context.Cause(ctx), err, last))
		case last == nil || harness.SQLState(err) != harness.SQLState(last):
			t.logf("%s: %v", statement, err)
		}
		last = err
	}
}

// check compares all rows with the model.
func (t *table) check(ctx context.Context) error {
	var got, want []string
	statement := "SELECT id, n, text FROM " + t.name + " ORDER BY id"
	if err := t.repeat(ctx, statement, func() (err error) {
		got, err = harness.Query(ctx, t.conn, statement)
		return err
	}); err != nil {
		return err
	}
	for _, id := range slices.Sorted(maps.Keys(t.rows)) {
		want = append(want, fmt.Sprintf("%d,%d,%x", id, t.rows[id], md5.Sum(fmt.Append(nil, id))))
	}
	if slices.Equal(got, want) {
		return nil
	}
	same := 0
	for same < min(len(got), len(want)) && got[same] == want[same] {
		same++
	}
	next := func(rows []string) string { return strings.Join(rows[same:min(same+3, len(rows))], " ") }
	return fmt.Errorf("%s has %d rows, and its model %d. They first differ at %q, want %q", t.name, len(got), len(want), next(got), next(want))
}

// expectRows checks all tables. No client may work meanwhile.
func (c *cluster) expectRows(tables []*table) {
	c.T.Helper()
	for _, t := range tables {
		harness.NoError(c.T, t.check(harness.Context(c.T)))
	}
}

// coolAll returns when all rows are in the bucket, or with cools = false, on the workers.
func (c *cluster) coolAll(tables []*table, cools bool) {
	c.T.Helper()
	for _, t := range tables {
		harness.NoError(c.T, t.setCooling(harness.Context(c.T), cools))
		harness.NoError(c.T, t.exec(harness.Context(c.T), "VACUUM "+t.name))
		harness.AwaitAnswer(c.T, c.admin, "SELECT cold_bytes > 0 FROM skein.tables WHERE table_name = '"+t.name+"'", fmt.Sprint(cools && len(t.rows) > 0))
	}
}
