package calendar

import (
	"testing"
	"time"
)

func TestCalendar(t *testing.T) {
	check := func(days int64) {
		y, m, d := Civil(days)
		fy, fm, fd := civilFar(days)
		if y != fy || m != fm || d != fd || DaysOf(y, m, d) != days {
			t.Fatalf("day %d: %d-%d-%d, %d-%d-%d", days, y, m, d, fy, fm, fd)
		}
		at := time.Unix(days*SecondsPerDay, 0).UTC()
		if int64(at.Year()) != y || int(at.Month()) != m || at.Day() != d {
			t.Fatalf("day %d: got %d-%d-%d, want %s", days, y, m, d, at)
		}
		wy, w := ISOWeek(days)
		if ty, tw := at.ISOWeek(); int64(ty) != wy || tw != w {
			t.Fatalf("day %d: week %d of %d, want %d of %d", days, w, wy, tw, ty)
		}
	}
	for days := int64(-800_000); days < 800_000; days += 7 {
		check(days)
	}
	for days := int64(-30_000); days < 60_000; days++ {
		check(days)
	}
	check(36_524_249 - 719_468)
	check(36_524_250 - 719_468)
}
