package storage

import (
	"errors"
	"testing"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
)

func timedDeletes(tab *Tablet) (n int) {
	for _, s := range tab.views.current().manifest {
		n += s.Deletes.Timed()
	}
	return n
}

// A day of events expires in steps, each of which deletes rows in every page of the sorted segment.
func TestExpiredRowsKeepTimestampsOnlyWithinTheHistory(t *testing.T) {
	t.Parallel()
	const steps, stepRows, lifetime, history = 40, 500, 10 * 24 * time.Hour, 50 * time.Minute
	l := newSortLab(t, Options{}).sortBy(1, 2)
	l.tab.store.SetRetention(func(*catalog.Table) (Retention, bool) { return Retention{Period: history}, true })
	l.alter(func(t *catalog.Table) { t.TTL = &catalog.TTL{Column: 2, Days: 10} })
	began := l.now
	for range steps + 1 {
		l.events(stepRows)
		l.pass(10*time.Minute - time.Second)
	}
	l.vacuum()
	l.settle()
	l.now, l.written = began.Add(lifetime), 0
	var moments []uint64
	var checks []func()
	for step := range steps {
		cols := l.byID(l.pass(10*time.Minute - 2*time.Minute - time.Second))
		l.delete(columnar.Values[uint64](cols[2])[:stepRows]...)
		l.quiet()
		expectNoWork(t, l.tab)
		moments, checks = append(moments, l.pass(0)), append(checks, l.remember())
		for _, expectSame := range checks[max(step-4, 0):] {
			expectSame()
		}
		if got, most := timedDeletes(l.tab), 6*stepRows+threshold.CoalescedDeletes.Int(); got > most {
			t.Fatalf("after %d steps, %d deleted rows have timestamps, want at most %d", step+1, got, most)
		}
	}
	if l.written != 0 {
		t.Errorf("%d rows were rewritten", l.written)
	}

	// The tablet has no more writes, and its last timestamps expire too.
	l.pass(history)
	l.settle()
	timed := timedDeletes(l.tab)
	if timed >= threshold.CoalescedDeletes.Int() {
		t.Errorf("%d deleted rows have timestamps after their history", timed)
	}
	l.tab = restarted(t, l.tab)
	if got := timedDeletes(l.tab); got != timed || l.tab.Rows() != stepRows {
		t.Errorf("after a restart, %d rows are live and %d deleted ones have timestamps, want %d and %d", l.tab.Rows(), got, stepRows, timed)
	}
	for step, ts := range moments {
		if ts >= l.tab.OldestTimestamp() {
			checks[step]()
		} else if _, err := l.tab.Snapshot(ts); !errors.As(err, new(*TooOldError)) {
			t.Errorf("a read of step %d, below the horizon: %v", step, err)
		}
	}
}
