package iceberg

import (
	"testing"
	"time"

	"skein/catalog"
	"skein/internal/files/lake"
)

func TestBoundsInNanosecondsDoNotPruneMicroseconds(t *testing.T) {
	stated := func(value int64) lake.Bounds {
		bound := byField[[]byte]{{1, longBound(int(value))}}
		return boundsOf(&contentFile{Lower: bound, Upper: bound}, 1, catalog.Timestamp)
	}
	covers := func(b lake.Bounds, v int64) bool {
		return b.Min.(int64) <= v && v <= b.Max.(int64) && (b.Holds == nil || b.Holds(v))
	}
	for year := 1900; year < 2200; year++ {
		at := time.Date(year, 1, 1, 0, 0, 1, 2003, time.UTC)
		for _, value := range []int64{at.UnixMicro(), at.UnixNano()} {
			if b := stated(value); !covers(b, at.UnixMicro()) || covers(b, at.UnixMicro()-1) {
				t.Errorf("%v as %d gives %v", at, value, b)
			}
		}
	}
	b := stated(1.7e15)
	if b.Min != b.Max {
		t.Errorf("an ordinary bound gives %v", b)
	}
	if narrow(&b, catalog.Timestamp, "day", int32(19)); !covers(b, 1.7e12) {
		t.Errorf("nanoseconds in the partition of 20 January 1970 give %v", b)
	}
}
