package activity

import (
	"slices"
	"testing"
	"time"
)

func TestResources(t *testing.T) {
	start := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	at := func(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }
	r := NewResources(at(5), Sample{CoreTime: time.Hour})
	r.Add(at(15), Sample{CoreTime: time.Hour + 5*time.Second, Cores: 4, Memory: 100, QueryMemory: 7})
	r.Add(at(20), Sample{CoreTime: time.Hour + 10*time.Second, Cores: 4, Memory: 80, QueryMemory: 9})
	r.Add(at(32), Sample{CoreTime: time.Second, Cores: 2, Memory: 30}) // a restart
	r.Add(at(36), Sample{CoreTime: 2 * time.Second, Cores: 2, Memory: 40})
	r.Add(at(100), Sample{CoreTime: 50 * time.Second, Cores: 2, Memory: 50}) // after a silence
	r.Add(at(102), Sample{CoreTime: 55 * time.Second, Cores: 2, Memory: 60})
	want := []Usage{{at(0), 0.5, 4, 100, 7}, {at(10), 0.75, 4, 100, 9}, {at(30), 0.25, 2, 40, 0}, {at(100), 1, 2, 60, 0}}
	if got := r.Intervals(at(105)); !slices.Equal(got, want[:3]) {
		t.Errorf("while the last interval is open: %v", got)
	}
	if got := r.Intervals(at(110)); !slices.Equal(got, want) {
		t.Errorf("after it: %v", got)
	}
	for second := 104; second <= 3*3600; second += 2 {
		r.Add(at(second), Sample{CoreTime: 55 * time.Second, Memory: int64(second)})
	}
	got := r.Intervals(at(3 * 3600))
	if len(got) != 360 || got[0] != (Usage{Start: at(2 * 3600), Memory: 2*3600 + 10}) {
		t.Errorf("after three hours, there are %d intervals from %v", len(got), got[0])
	}
	if got := r.Intervals(at(5 * 3600)); len(got) != 0 {
		t.Errorf("%d intervals are older than an hour", len(got))
	}
}
