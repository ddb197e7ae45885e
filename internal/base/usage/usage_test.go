package usage

import (
	"context"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"skein/sqlstate"
)

func TestTicksChargeOnlyWhatTheThreadHasComputed(t *testing.T) {
	const us = time.Microsecond
	var a, b Meter
	var p processor
	for i, step := range []struct {
		meter     *Meter
		now       time.Duration
		thread    reading
		wantOfA   time.Duration
		wantsRead bool
	}{
		{&a, 1000 * us, reading{1, 100 * us}, 0, true},
		{&a, 1040 * us, reading{}, 40 * us, false},
		{&a, 9000 * us, reading{1, 130 * us}, 30 * us, true},   // A wait is free, and the reading corrects the short gap.
		{&a, 9500 * us, reading{2, 9000 * us}, 30 * us, true},  // The clocks of two threads cannot be compared.
		{&a, 9700 * us, reading{2, 9200 * us}, 230 * us, true}, // It has computed throughout.
		{&b, 9900 * us, reading{2, 9400 * us}, 230 * us, true},
		{&a, 9910 * us, reading{2, 9410 * us}, 230 * us, true}, // The time of another statement is free.
		{&a, time.Hour, reading{2, time.Minute}, 230*us + maxCharge, true},
	} {
		read := false
		p.tick(step.meter, step.now, func() reading {
			read = true
			return step.thread
		})
		if got := a.Totals().CPU; got != step.wantOfA || read != step.wantsRead {
			t.Fatalf("step %d: %s are charged, and the clock was read: %v", i, got, read)
		}
	}
}

func TestWorkIsChargedToTheMeterOfItsContext(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	m, before := new(Meter), readThread().cpu
	for ctx := m.Attach(context.Background()); m.Totals().CPU < 5*time.Millisecond; {
		Yield(ctx)
	}
	// The last short gaps are not corrected yet, and neither are those before a change of the processor.
	if charged, used := m.Totals().CPU, readThread().cpu-before; used < charged/2 {
		t.Errorf("%s are charged, but the thread has used %s", charged, used)
	}
}

func TestLimits(t *testing.T) {
	m := &Meter{Limits: Limits{Scan: 100, Fetch: 10}}
	m.Scan(100)
	m.Fetch(4)
	if err := m.Exceeded(); err != nil || m.Remaining() != (Limits{Scan: 1, Fetch: 6}) {
		t.Fatalf("at the limit: %v, and %v remain", err, m.Remaining())
	}
	m.Add(Totals{Fetched: 7})
	if err := m.Exceeded(); sqlstate.ReasonOf(err) != sqlstate.QueryFetch || sqlstate.OfRow(err) {
		t.Errorf("past the fetch limit: %v", err)
	}
	m.Scan(1)
	if err := m.Exceeded(); sqlstate.ReasonOf(err) != sqlstate.QueryScan {
		t.Errorf("past the scan limit: %v", err)
	}
}

func TestMemoryIsAPeak(t *testing.T) {
	var m Meter
	for _, bytes := range []int64{5, 7, -12, 3} {
		m.Hold(bytes)
	}
	m.Add(Totals{Memory: 9})
	if got := m.Totals().Memory; got != 12 {
		t.Errorf("the peak is %d", got)
	}
}

func TestALostReportIsAwaitedOnlyForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Meter
		arrived, late := m.Expect(time.Hour), m.Expect(time.Second)
		m.Scan(3)
		arrived()
		start := time.Now()
		if got := m.Await(); got.Scanned != 3 || time.Since(start) != time.Second {
			t.Errorf("%+v after %s", got, time.Since(start))
		}
		late()
		if !m.Complete() {
			t.Error("a late report was counted twice")
		}
	})
}
