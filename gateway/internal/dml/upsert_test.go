package dml

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/txn"
	"skein/internal/exec/vectest"
	"skein/sqlstate"
)

func TestTheKeysThatOnConflictIsAbout(t *testing.T) {
	f := newFixture(t)
	for clause, want := range map[string]string{"(id) DO NOTHING": "[[0]]", "(code) DO NOTHING": "[[1]]", "DO NOTHING": "[[0] [1]]"} {
		mustPrint(t, conflictColumns(f.insert("INSERT INTO parent VALUES (1, 2, 3) ON CONFLICT "+clause)), want)
	}
	f.parent.PrimaryKey, f.parent.Indexes = nil, nil
	if canConflict(f.insert("INSERT INTO parent VALUES (1, 2, 3) ON CONFLICT DO NOTHING")) {
		t.Error("a table without keys can have a conflict")
	}
}

func TestKeySetNumbersDistinctKeys(t *testing.T) {
	var set keySet
	numbers := map[string]int{}
	for i := range 20_000 {
		key := strings.TrimPrefix(strconv.Itoa(i*i%10_007), "0") // One is empty.
		want, known := numbers[key]
		if found := set.find([]byte(key)); known != (found != none) || known && found != want {
			t.Fatalf("key %q is found as %d", key, found)
		}
		if !known {
			want = len(numbers)
			numbers[key] = want
		}
		if got, added := set.add([]byte(key)); got != want || added == known || string(set.key(got)) != key {
			t.Fatalf("key %q is number %d, want %d; added: %t", key, got, want, added)
		}
	}
}

func TestTheReferencedColumnsThatAnUpsertChanges(t *testing.T) {
	f := newFixture(t)
	for action, want := range map[string]string{
		"NOTHING": "[]", "UPDATE SET n = 1": "[]", "UPDATE SET id = excluded.id": "[]", "UPDATE SET code = excluded.code": "[1]", "UPDATE SET id = parent.id + 1": "[0]",
	} {
		mustPrint(t, f.changedByUpsert(nil, f.insert("INSERT INTO parent VALUES (1, 2, 3) ON CONFLICT (id) DO "+action)), want)
	}
}

func (f *fixture) upsert(text string) *upsert {
	b, c := f.insert(text), f.change()
	u := vectest.Must(c.newUpsert(f.t.Context(), b, false))
	must(f.t, c.returning(b.Returning, tableFields(f.parent)))
	return u
}

// match pairs rows without a query.
func (f *fixture) match(u *upsert, incoming, stored *columnar.Batch) *matching {
	m := vectest.Must(u.newMatching(f.t.Context(), u.keys[0], incoming))
	must(f.t, u.pair(f.t.Context(), m, stored))
	return m
}

func TestAnUpsertInsertsUpdatesOrSkipsEachRow(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	u := f.upsert("INSERT INTO parent VALUES (0, 0, 0) ON CONFLICT (id) DO UPDATE SET n = parent.n + excluded.n WHERE parent.n < 100 RETURNING id, n")
	incoming := rows([]int64{2, 12, 2}, []int64{1, 11, 1}, []int64{3, 13, 3}, []int64{4, 14, 4}, []int64{3, 13, 5})
	// Then follow the tablet and the row id. The condition is false for 3 and NULL for 4, and 9 was not asked for.
	stored := rows([]int64{9, 29, 5, 7, 90}, []int64{3, 23, 100, 7, 30}, []int64{2, 22, 50, 7, 20}, []int64{4, 24, null, 7, 40})
	m := f.match(u, incoming, stored)
	must(t, u.updateOrInsert(ctx, incoming, m))
	changes := u.c.w.Changes(t.Context())
	mustHave(t, changes.Rows, []int64{1, 11, 1}, []int64{2, 22, 52})
	mustPrint(t, changes.Deletes[7].ToArray(), "[20]")
	mustHave(t, u.c.result.Batches(), []int64{2, 52}, []int64{1, 1})
	mustPrint(t, u.unchanged[7].ToArray(), "[30 40]")
	for row, want := range []bool{true, true, false, false} {
		if m.isAffected(row) != want {
			t.Errorf("row %d counts as affected: %t", row, !want)
		}
	}

	m.remember()
	m = f.match(u, incoming, stored)
	if err := u.updateOrInsert(ctx, incoming, m); sqlstate.CodeOf(err) != sqlstate.CardinalityViolation || errors.Is(err, errSetsOverlap) {
		t.Errorf("the statement meets its own row with error %v", err)
	}
	u.later = true
	if err := u.updateOrInsert(ctx, incoming, m); !errors.Is(err, errSetsOverlap) {
		t.Errorf("a later parameter set meets that row with error %v", err)
	}
}

func TestAKeyThatAnEarlierStepHasFreedIsInserted(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	u := f.upsert("INSERT INTO parent VALUES (0, 0, 0) ON CONFLICT (id) DO UPDATE SET n = 0")
	u.c.shared.rows = rowSet{}
	vectest.Must(u.c.shared.rows.first(rows([]int64{7, 20})))
	incoming := rows([]int64{2, 12, 2})
	must(t, u.updateOrInsert(ctx, incoming, f.match(u, incoming, rows([]int64{2, 22, 50, 7, 20}))))
	mustHave(t, u.c.w.Changes(t.Context()).Rows, []int64{2, 12, 2})
}

func TestALaterAttemptSkipsTheWaitOnlyForAwaitedKeys(t *testing.T) {
	f := newFixture(t)
	u := f.upsert("INSERT INTO parent VALUES (0, 0, 0) ON CONFLICT (id) DO NOTHING")
	a := newUpsertAttempts(u.c.env.Tx, f.compile("INSERT INTO parent VALUES (0, 0, 0) ON CONFLICT (id) DO NOTHING"))
	incoming := rows([]int64{1, 11, 0}, []int64{2, 12, 0})
	m := f.match(u, incoming, rows([]int64{1, 11, 0, 7, 10}))
	awaited := func(table catalog.TableID) []bool {
		values := a.awaitedValues(table, m)
		return []bool{values.find(m.values.key(0)) != none, values.find(m.values.key(1)) != none}
	}
	a.beginAfter(txn.ConcurrentUpdate(f.parent))
	mustPrint(t, awaited(f.parent.ID), "[false false]")
	a.markAwaited(f.parent.ID, []*matching{m})
	a.beginAfter(txn.ConcurrentUpdate(f.parent))
	mustPrint(t, awaited(f.parent.ID), "[true false]")
	mustPrint(t, awaited(f.child.ID), "[false false]")
	a.beginAfter(txn.ConcurrentInsert(f.parent))
	mustPrint(t, awaited(f.parent.ID), "[false false]")
}

func TestAReplacingInsertRefusesAKeyTwice(t *testing.T) {
	write := newFixture(t).change().onceEach(func(context.Context, *columnar.Batch) error { return nil })
	must(t, write(t.Context(), rows([]int64{1, 5, 0}, []int64{2, 5, 0})))
	if err := write(t.Context(), rows([]int64{2, 6, 0})); sqlstate.CodeOf(err) != sqlstate.CardinalityViolation {
		t.Errorf("error %v", err)
	}
}
