package worker

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"skein/internal/base/hlc"
)

func TestPromiseWaitsForASlowClock(t *testing.T) {
	for _, c := range []struct {
		lag, patience, waited time.Duration
		passed                bool
	}{
		{-time.Second, time.Minute, 0, true},
		{0, time.Minute, time.Microsecond, true},
		{5 * time.Second, time.Minute, 5*time.Second + time.Microsecond, true},
		{5 * time.Second, time.Second, time.Second, false},
		{time.Hour, time.Minute, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.patience)
			defer cancel()
			start, clock := time.Now(), hlc.NewClock()
			promised := hlc.TimestampOf(start.Add(c.lag)) + 7
			hlc.Advance(clock, promised)
			if passed := awaitPhysicalClock(ctx, clock, promised); passed != c.passed || time.Since(start) != c.waited {
				t.Errorf("%+v: %t after %s", c, passed, time.Since(start))
			}
			if restarted := hlc.NewClock(); c.passed && restarted.Now() <= promised {
				t.Errorf("%+v: a new clock starts below the promise", c)
			}
		})
	}
}
