package timefn

import (
	"bytes"
	"testing"

	"github.com/google/uuid"
)

func TestUUIDsAscendWithEachNanosecond(t *testing.T) {
	var last, u [16]byte
	for nanos := uint64(1); nanos < 1_001_000; nanos++ {
		u[9] = -byte(nanos % 2) // The random bits must not decide.
		stampUUID(&u, nanos/1000, nanos%1000)
		if id := uuid.UUID(u); bytes.Compare(last[:], u[:]) >= 0 || id.Version() != 7 || id.Variant() != uuid.RFC4122 {
			t.Fatalf("%x follows %x", u, last)
		}
		last = u
	}
}

func TestUUIDClockNeverGoesBack(t *testing.T) {
	var c ascendingClock
	for _, step := range []struct{ now, want int64 }{{100, 100}, {105, 110}, {50, 120}, {500, 500}} {
		if got := c.reserve(step.now, 10); got != step.want {
			t.Errorf("at %d: %d, want %d", step.now, got, step.want)
		}
	}
}
