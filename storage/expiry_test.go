package storage

import (
	"testing"
	"time"

	"skein/catalog"
)

func TestCutoffs(t *testing.T) {
	now := time.Unix(1e9, 0)
	ago := func(d time.Duration) uint64 { return timestampOf(now.Add(-d)) }
	held := func(e *expiry) {
		e.vacuumed.Store(ago(0))
		e.store.SetRetention(func(*catalog.Table) (Retention, bool) { return Retention{Held: ago(time.Hour)}, true })
	}
	for name, tc := range map[string]struct {
		change         func(*expiry)
		moved, expired time.Duration
		short          bool
	}{
		"retention":       {func(*expiry) {}, time.Minute, time.Hour, false},
		"idle":            {func(e *expiry) { e.written.Store(0) }, 0, time.Hour, false},
		"vacuumed":        {func(e *expiry) { e.vacuumed.Store(ago(time.Second)) }, time.Second, time.Second, false},
		"short of space":  {func(e *expiry) { e.shed.Store(ago(5 * time.Minute)) }, time.Minute, 5 * time.Minute, true},
		"running readers": {func(e *expiry) { e.shed.Store(ago(0)) }, time.Minute, time.Minute, true},
		"held":            {held, time.Hour, time.Hour, false},
		"held without space": {func(e *expiry) {
			held(e)
			e.shed.Store(ago(5 * time.Minute))
		}, 5 * time.Minute, 5 * time.Minute, true},
		"open transaction": {func(e *expiry) {
			e.vacuumed.Store(ago(0))
			e.store.RetainHistory(ago(2 * time.Hour))
		}, 2 * time.Hour, 2 * time.Hour, false},
	} {
		e := &expiry{store: &Store{opts: Options{Now: func() time.Time { return now }}.withDefaults()}}
		e.store.SetRetention(func(*catalog.Table) (Retention, bool) { return Retention{Period: time.Hour}, true })
		e.wrote()
		tc.change(e)
		if c, known := e.cutoffs(&catalog.Table{}); !known || c.moved != ago(tc.moved) || c.expired != ago(tc.expired) || c.short != tc.short {
			t.Errorf("%s: %+v, want moved %d, expired %d, short %t", name, c, ago(tc.moved), ago(tc.expired), tc.short)
		}
	}
}

func TestHeldRowsOfAKeyedTableMoveToHistory(t *testing.T) {
	now := time.Unix(1e9, 0)
	e := &expiry{store: &Store{opts: Options{Now: func() time.Time { return now }}.withDefaults()}}
	e.store.SetRetention(func(*catalog.Table) (Retention, bool) { return Retention{Held: 7}, true })
	if c, _ := e.cutoffs(&catalog.Table{PrimaryKey: []int{0}}); c.moved != timestampOf(now) || c.expired != 7 || c.times != 7 {
		t.Errorf("got %+v", c)
	}
}
