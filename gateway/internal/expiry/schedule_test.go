package expiry

import (
	"testing"
	"time"

	"skein/catalog"
	"skein/flightproto"
)

func TestSurveyPassesOverTablesWithoutOldRows(t *testing.T) {
	now := utc(t, "2026-01-10 12:00:00")
	table := &catalog.Table{
		Columns: []catalog.Column{{Name: "at", Type: catalog.Timestamp}}, Tablets: []catalog.Tablet{{ID: 7}}, TTL: &catalog.TTL{Column: 1, Days: 1},
	}
	oldest := func(age time.Duration) *flightproto.TabletStatus {
		key, err := catalog.AppendKeyValue(nil, catalog.Timestamp, now.Add(-age).UnixMicro())
		if err != nil {
			t.Fatal(err)
		}
		return &flightproto.TabletStatus{Rows: 1, Columns: []flightproto.ColumnStatus{{Min: key}}}
	}
	for name, c := range map[string]struct {
		report *flightproto.TabletStatus
		want   bool
	}{
		"young": {oldest(24 * time.Hour), false}, "empty": {&flightproto.TabletStatus{}, false},
		"old": {oldest(25 * time.Hour), true}, "no report": {nil, true}, "no statistics": {&flightproto.TabletStatus{Rows: 1}, true},
		"no bounds": {&flightproto.TabletStatus{Rows: 1, Columns: make([]flightproto.ColumnStatus, 1)}, true},
	} {
		if _, got := survey(table, func(catalog.TabletID) *flightproto.TabletStatus { return c.report }, now); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestScheduleRests(t *testing.T) {
	now, month := utc(t, "2026-01-10 12:00:00"), &catalog.TTL{Days: 30}
	var s schedule
	s.after(now, month, outcome{quiet: true})
	if soon := now.Add(usualInterval); s.due(soon, s.size) || !s.due(soon, size{rows: 1}) || !s.due(now.Add(quietTime), s.size) {
		t.Errorf("after a pass over a quiet table: %+v", s)
	}
	for _, c := range []struct {
		ttl  *catalog.TTL
		o    outcome
		want time.Duration
	}{
		{&catalog.TTL{Nanos: 2e9}, outcome{found: 1, removed: 1}, time.Second},
		{month, outcome{found: 1, removed: 1, scanTime: time.Minute}, 10 * time.Minute},
		{month, outcome{found: passRows, removed: passRows, scanTime: time.Minute}, 0},
		{month, outcome{found: passRows}, usualInterval}, // All of them are locked.
		{month, outcome{failed: true}, time.Second},
		{month, outcome{failed: true}, 2 * time.Second},
	} {
		if got := s.after(now, c.ttl, c.o); got != c.want {
			t.Errorf("%+v: %v, want %v", c.o, got, c.want)
		}
	}
}
