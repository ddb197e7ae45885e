package backup

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"skein/sqlstate"
)

func TestLoadWaitsOnlyWhileRowsCool(t *testing.T) {
	for name, c := range map[string]struct {
		coolsFor, fullFor time.Duration
		low               bool
		want              string
	}{
		"slow cooling":     {coolsFor: 20 * time.Minute, fullFor: 20 * time.Minute, want: "<nil>"},
		"an outage":        {coolsFor: 5 * time.Minute, fullFor: 20 * time.Minute, want: "no rows have moved to the bucket for 2m0s"},
		"one stays low":    {coolsFor: time.Hour, fullFor: time.Minute, low: true, want: "<nil>"},
		"space comes late": {coolsFor: 0, fullFor: time.Minute, want: "<nil>"},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			w := &coolingWait{patience: 2 * time.Minute, note: func(string) {}, observe: func(context.Context) (diskState, error) {
				return diskState{coldBytes: int64(min(time.Since(start), c.coolsFor)), low: c.low}, nil
			}}
			err := w.run(t.Context(), func() error {
				if time.Since(start) < c.fullFor {
					return sqlstate.New(sqlstate.DiskFull, "full")
				}
				return nil
			})
			if !strings.HasPrefix(fmt.Sprint(err), c.want) {
				t.Errorf("%s: got %v, want %s", name, err, c.want)
			}
		})
	}
}
