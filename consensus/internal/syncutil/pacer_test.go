package syncutil

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPacer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Pacer
		run := func(takes, wantPause time.Duration) {
			t.Helper()
			asked := time.Now()
			began := p.Wait(t.Context())
			if pause := began.Sub(asked); pause != wantPause {
				t.Errorf("paused for %v, want %v", pause, wantPause)
			}
			time.Sleep(takes)
			p.Done(began)
		}
		const ms = time.Millisecond
		run(10*ms, 0)
		p.Slow(3, 5*time.Second)
		run(10*ms, 0)
		run(time.Second, 30*ms)
		run(10*ms, maxPause)
		time.Sleep(time.Second)
		run(10*ms, 0) // An isolated operation.
		time.Sleep(5 * time.Second)
		run(10*ms, 0)
		run(10*ms, 0) // The period is over.
	})
}
