package pacer

import (
	"runtime"
	"runtime/metrics"
	"testing"
)

func TestScaled(t *testing.T) {
	const mib = 1 << 20
	for _, tc := range []struct {
		percent       int
		live, scanned uint64
		want          int
	}{
		{100, 0, 0, 100},
		{100, 100 * mib, mib, 100},
		{100, 384 * mib, mib, 50},
		{100, 4000 * mib, 0, 20},
		{100, 4000 * mib, 2000 * mib, 60},
		{100, 4000 * mib, 4001 * mib, 100},
		{400, 4000 * mib, 0, 80},
	} {
		if got := scaled(tc.percent, tc.live, tc.scanned); got != tc.want {
			t.Errorf("%+v: got %d", tc, got)
		}
	}
}

func TestPercentageFollowsTheHeap(t *testing.T) {
	await := func(reached func(percent uint64) bool) {
		s := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		for range 10000 {
			runtime.GC()
			if metrics.Read(s); reached(s[0].Value.Uint64()) {
				return
			}
		}
		t.Fatalf("the percentage stays at %d", s[0].Value.Uint64())
	}
	Start(100)
	columns := make([]byte, 2*wholeBytes)
	await(func(percent uint64) bool { return percent <= 50 })
	runtime.KeepAlive(columns)
	await(func(percent uint64) bool { return percent == 100 })
}
