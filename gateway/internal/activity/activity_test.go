package activity

import (
	"testing"
	"time"
)

var start = time.Unix(1_000_000, 0)

func TestIntervals(t *testing.T) {
	r := NewRecorder(start.Add(3 * time.Second))
	for ms := range 100 {
		r.Add(start.Add(4*time.Second), time.Duration(ms+1)*time.Millisecond, ms < 7)
	}
	if list := r.Intervals(start.Add(Step - 1)); len(list) != 0 {
		t.Errorf("an open interval is listed: %v", list)
	}
	r.Add(start.Add(2*Step), time.Second, false)
	list := r.Intervals(start.Add(3 * Step))
	if len(list) != 3 {
		t.Fatal(list)
	}
	if got := list[0]; !got.Start.Equal(start) || got.Statements != 100 || got.Failed != 7 || got.Max != 100*time.Millisecond ||
		!near(got.P50, 50*time.Millisecond) || !near(got.P95, 95*time.Millisecond) {
		t.Errorf("the first interval is %+v", got)
	}
	if list[1] != (Interval{Start: list[1].Start}) || list[2].Statements != 1 || !near(list[2].P50, time.Second) {
		t.Errorf("the next intervals are %+v", list[1:])
	}
}

func TestOldIntervalsAreDropped(t *testing.T) {
	for pause, want := range map[time.Duration]int64{time.Hour: 1, time.Hour + Step: 0, 1000 * time.Hour: 0} {
		r := NewRecorder(start)
		r.Add(start, time.Second, false)
		list, statements := r.Intervals(start.Add(pause)), int64(0)
		for _, interval := range list {
			statements += interval.Statements
		}
		if int64(len(list)) != kept || statements != want || !list[0].Start.Equal(start.Add(pause-time.Hour)) {
			t.Errorf("after %v: %d intervals from %v with %d statements", pause, len(list), list[0].Start, statements)
		}
	}
}

func TestPrecision(t *testing.T) {
	for d := time.Duration(0); d < 1<<62; d += d/7 + 1 {
		if got := middle(bucket(d)); !near(got, d) {
			t.Errorf("%d ns counts as %d", d, got)
		}
	}
}

func near(got, want time.Duration) bool { return (got - want).Abs() <= want/16 }
