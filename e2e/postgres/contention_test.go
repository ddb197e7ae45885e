package postgres

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// sessionFunc runs a statement in one session, and returns its rows.
type sessionFunc func(ctx context.Context, sql string) ([]string, error)

// TestContention runs concurrent clients through both protocols.
func TestContention(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	s := start(t)
	protocols := map[string]func(*testing.T) sessionFunc{
		"postgres": func(t *testing.T) sessionFunc {
			conn := s.connect(t)
			return func(_ context.Context, sql string) ([]string, error) { return query(t, conn, sql) }
		},
		"flight": func(t *testing.T) sessionFunc {
			c := harness.Dial(t, s.Flight)
			return func(ctx context.Context, sql string) ([]string, error) {
				ctx, cancel := context.WithTimeout(ctx, harness.Timeout)
				defer cancel()
				if strings.HasPrefix(sql, "SELECT") || strings.Contains(sql, "RETURNING") {
					return harness.Query(ctx, c, sql)
				}
				_, err := c.Exec(ctx, sql)
				return nil, err
			}
		},
	}
	for name, open := range protocols {
		t.Run(name+"/rebuild", func(t *testing.T) { testRebuildBesideWriters(t, open, name+"_orders") })
		t.Run(name+"/deposits", func(t *testing.T) { testGuardedDeposits(t, open, name+"_accounts") })
		t.Run(name+"/returning", func(t *testing.T) { testUpsertOrder(t, open(t), name+"_items") })
	}
}

func (f sessionFunc) all(ctx context.Context, statements ...string) error {
	for _, sql := range statements {
		if _, err := f(ctx, sql); err != nil {
			return fmt.Errorf("%s: %w", sql, err)
		}
	}
	return nil
}

// testRebuildBesideWriters rebuilds a table three times while two sessions insert. No insert may fail or be lost.
func testRebuildBesideWriters(t *testing.T, open func(*testing.T) sessionFunc, table string) {
	admin := open(t)
	create := "CREATE TABLE " + table + " (id bigint PRIMARY KEY)"
	harness.NoError(t, admin.all(harness.Context(t), create))
	group, ctx := errgroup.WithContext(t.Context())
	var lastID atomic.Int64
	var rebuilt atomic.Bool
	progress := make(chan struct{})
	for range 2 {
		writer := open(t)
		group.Go(func() error {
			for !rebuilt.Load() {
				if err := writer.all(ctx, fmt.Sprintf("INSERT INTO %s VALUES (%d)", table, lastID.Add(1))); err != nil {
					return err
				}
				select {
				case progress <- struct{}{}:
				default:
				}
			}
			return nil
		})
	}
	group.Go(func() error {
		defer rebuilt.Store(true)
		for range 3 {
			select {
			case <-progress:
			case <-ctx.Done():
			}
			if err := admin.all(ctx, "BEGIN", "ALTER TABLE "+table+" RENAME TO "+table+"_old", create,
				"INSERT INTO "+table+" SELECT * FROM "+table+"_old", "DROP TABLE "+table+"_old", "COMMIT"); err != nil {
				return err
			}
		}
		return nil
	})
	harness.NoError(t, group.Wait())
	if rows, err := admin(harness.Context(t), "SELECT id FROM "+table); err != nil || int64(len(rows)) != lastID.Load() {
		t.Errorf("%d of %d acknowledged inserts are left: %v", len(rows), lastID.Load(), err)
	}
}

// testGuardedDeposits lets four sessions make 20 deposits each. A deposit locks its account by an upsert that changes
// nothing, reads the balance, and writes the new one.
func testGuardedDeposits(t *testing.T, open func(*testing.T) sessionFunc, table string) {
	admin := open(t)
	harness.NoError(t, admin.all(harness.Context(t), "CREATE TABLE "+table+" (id int PRIMARY KEY, balance int)"))
	group, ctx := errgroup.WithContext(t.Context())
	for range 4 {
		session := open(t)
		deposit := func() error {
			if err := session.all(ctx, "BEGIN", "INSERT INTO "+table+" VALUES (1, 0) ON CONFLICT (id) DO UPDATE SET balance = 0 WHERE false"); err != nil {
				return err
			}
			rows, err := session(ctx, "SELECT balance + 1 FROM "+table)
			if err != nil || len(rows) != 1 {
				return fmt.Errorf("the balance is %q: %v", rows, err)
			}
			return session.all(ctx, "UPDATE "+table+" SET balance = "+rows[0], "COMMIT")
		}
		group.Go(func() (err error) {
			for i := 0; i < 20 && err == nil; i++ {
				err = deposit()
			}
			return err
		})
	}
	harness.NoError(t, group.Wait())
	if rows, err := admin(harness.Context(t), "SELECT balance FROM "+table); err != nil || !slices.Equal(rows, []string{"80"}) {
		t.Errorf("80 deposits leave %q: %v", rows, err)
	}
}

// testUpsertOrder checks that RETURNING follows the input, in which new and existing keys alternate. ORMs match
// the rows to their objects by position.
func testUpsertOrder(t *testing.T, session sessionFunc, table string) {
	ctx := t.Context()
	harness.NoError(t, session.all(ctx, "CREATE TABLE "+table+" (k int PRIMARY KEY, u int UNIQUE, v int) WITH (tablets = 3)"))
	actions := []string{"(k) DO UPDATE SET v = excluded.v", "(u) DO UPDATE SET v = excluded.v", "(k) DO UPDATE SET u = excluded.u, v = excluded.v", "DO NOTHING"}
	for size, actions := range map[int][]string{7: actions, 5000: actions[:1]} { // Keys are looked up a few thousand at a time.
		for _, action := range actions {
			var values, want []string
			for i := range size {
				k := i * 37 % size
				if values = append(values, fmt.Sprintf("(%d, %d, 1)", k, k)); k%2 == 1 || action != "DO NOTHING" {
					want = append(want, strconv.Itoa(k))
				}
			}
			harness.NoError(t, session.all(ctx, "DELETE FROM "+table, fmt.Sprintf("INSERT INTO %s SELECT g, g, 0 FROM generate_series(0, %d, 2) s (g)", table, size)))
			got, err := session(ctx, "INSERT INTO "+table+" VALUES "+strings.Join(values, ", ")+" ON CONFLICT "+action+" RETURNING k")
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("%d rows ON CONFLICT %s return %d rows that begin with %q, want %q: %v", size, action, len(got), got[:min(len(got), 7)], want[:min(len(want), 7)], err)
			}
		}
	}
}
