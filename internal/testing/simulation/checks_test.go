package simulation

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"skein/catalog"
)

type tables = map[string][]row

func TestInvariantsFindAnomalies(t *testing.T) {
	accounts := func(first, second int64) []row { return []row{{0, first}, {1, second}, {2, 0}, {3, 0}, {4, 0}, {5, 0}} }
	for _, tc := range []struct {
		want string
		seen tables
	}{
		{"", tables{"accounts": accounts(-3, 3), "ledger": {{1, 0, 1, 3}}}},
		{"torn transfer", tables{"accounts": accounts(-3, 3), "ledger": nil}},
		{"torn transfer", tables{"accounts": accounts(-3, 0), "ledger": {{1, 0, 1, 3}}}},
		{"torn transfer", tables{"accounts": accounts(0, 0)[1:], "ledger": nil}},
		{"duplicate", tables{"accounts": accounts(0, 0), "ledger": {{1, 0, 0, 0}, {1, 0, 0, 0}}}},
		{"", tables{"edition": {{2}}, "prices": {{2}}}},
		{"torn definition", tables{"edition": {{2}}, "prices": {{1}}}},
		{"", tables{"stock": {{5}, {1}, {2}, {3}, {4}, {0}}}},
		{"torn move", tables{"stock": {{1}, {2}, {3}, {4}, {5}}}},
		{"torn move", tables{"stock": {{1}, {1}, {2}, {3}, {4}, {5}}}},
		{"", tables{"parents": {{1, 1}, {2, 2}}, "children": {{0, 2}}}},
		{"duplicate", tables{"parents": {{1, 1}, {2, 1}}}},
		{"torn migration", tables{"any": {{1, 1}, {2, null}}}},
		{"orphan", tables{"parents": {{1, 1}}, "children": {{0, 2}}}},
	} {
		var found error
		for _, invariant := range invariants {
			found = errors.Join(found, invariant(&snapshot{tables: tc.seen, whole: true}))
		}
		expectAnomaly(t, tc.seen, found, tc.want)
	}
}

func TestHistoriesShowAnomalies(t *testing.T) {
	// Write n runs from 10n to 10n + 5.
	wrote := func(table string, outcomes ...outcome) (writes []*write) {
		for i, o := range outcomes {
			began := time.Duration(10 * (i + 1))
			writes = append(writes, &write{id: int64(i + 1), table: table, outcome: o, began: began, ended: began + 5})
		}
		return writes
	}
	read := func(table string, began time.Duration, ids ...int64) *snapshot {
		seen := &snapshot{began: began, tables: tables{table: nil}}
		for _, id := range ids {
			seen.tables[table] = append(seen.tables[table], row{id})
		}
		seen.ended = seen.began + 1
		return seen
	}
	for i, tc := range []struct {
		want   string
		writes []*write
		reads  []*snapshot
	}{
		{"", wrote("ledger", committed, unknown, aborted), []*snapshot{read("ledger", 12), read("ledger", 40, 1), read("ledger", 50, 1, 2)}},
		{"lost write", wrote("ledger", committed), []*snapshot{read("ledger", 16)}},
		{"aborted write", wrote("ledger", aborted), []*snapshot{read("ledger", 11, 1)}},
		{"forked history", wrote("ledger", unknown, unknown), []*snapshot{read("ledger", 30, 1), read("ledger", 30, 2)}},
		{"read went back", wrote("ledger", unknown), []*snapshot{read("ledger", 30, 1), read("ledger", 40)}},
		{"", wrote("edition", committed, committed), []*snapshot{read("edition", 30, 2)}},
		{"", wrote("edition", unknown, committed), []*snapshot{read("edition", 30, 1)}},
		{"lost write", wrote("edition", committed, committed), []*snapshot{read("edition", 30, 1)}},
	} {
		h := history{writes: tc.writes, snapshots: tc.reads}
		expectAnomaly(t, fmt.Sprint("history ", i), errors.Join(h.violations()...), tc.want)
	}
}

func TestGenerationsShowRetiredWrites(t *testing.T) {
	for i, tc := range []struct {
		want      string
		outcome   outcome
		began     time.Duration
		old, next []int64 // The old table is known to be retired at time 10.
	}{
		{"", committed, 5, []int64{1}, nil},
		{"", committed, 15, nil, []int64{1}},
		{"", unknown, 15, nil, nil},
		{"retired write", committed, 5, nil, nil},
		{"retired write", committed, 15, []int64{1}, nil},
		{"aborted write", aborted, 5, []int64{1}, nil},
	} {
		h := history{
			posts:       []post{{write: &write{id: 1, outcome: tc.outcome, began: tc.began}}},
			retired:     map[catalog.TableID]time.Duration{1: 10},
			generations: []generation{{table: 1, ids: tc.old}, {table: 2, ids: tc.next}},
		}
		expectAnomaly(t, fmt.Sprint("history ", i), errors.Join(h.violations()...), tc.want)
	}
}

func expectAnomaly(t *testing.T, input any, found error, want string) {
	t.Helper()
	if (found == nil) != (want == "") || found != nil && !strings.HasPrefix(found.Error(), want) {
		t.Errorf("%v: found %v, want %q", input, found, want)
	}
}
