package timefn

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/compat"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/sqlstate"
)

func init() {
	form := func(names []string, params ...scalar.Kind) scalar.Overload {
		return scalar.Overload{Params: params, Names: names, Result: scalar.Returns(catalog.UUID), Make: makeOrderedUUIDs}
	}
	scalar.Register(&scalar.Function{Name: "uuidv7", Volatility: scalar.Volatile, Gate: compat.NewerFunctions,
		Doc: "A UUID of version 7, which begins with the current time. Those of one process ascend. " +
			"An interval shifts the time, in the given time zone or in the session's.",
		Overloads: []scalar.Overload{form(nil), form([]string{"shift"}, scalar.Interval), form(nil, scalar.Interval, scalar.Text)}})
}

// ascendingClock hands out each nanosecond once, in ascending order, even if the system's clock goes back.
type ascendingClock struct{ next atomic.Int64 }

var uuidClock ascendingClock

// reserve returns the first of n consecutive nanoseconds, which is not before now.
func (c *ascendingClock) reserve(now int64, n int) int64 {
	for {
		next := c.next.Load()
		if first := max(next, now); c.next.CompareAndSwap(next, first+int64(n)) {
			return first
		}
	}
}

// uuidMicrosEnd is the end of the 48 bits of milliseconds in a UUID.
const uuidMicrosEnd = 1000 << 48

func makeOrderedUUIDs(site *kernel.CallSite) (kernel.Func, error) {
	zones := newZoneArg(site, 1)
	shifted := func(f *kernel.Frame, i int, micros int64) (int64, error) {
		zone, err := zones.at(f, i)
		if err != nil {
			return 0, err
		}
		shift := kernel.At[monthDayNano](f.Args[0], i)
		if micros, err = zone.Shift(micros, shift, 1, 1e6); err != nil || micros < 0 || micros >= uuidMicrosEnd {
			return 0, sqlstate.New(sqlstate.DatetimeOverflow, "the shift %q is out of range for uuidv7", casts.AppendInterval(nil, shift)).
				WithHint("A UUID of version 7 holds a time from the year 1970 to 10889.")
		}
		return micros, nil
	}
	return func(f *kernel.Frame) error {
		out := kernel.FixedOut[[16]byte](f)
		if _, err := rand.Read(columnar.Bytes(out)); err != nil {
			return fmt.Errorf("drawing random UUIDs: %w", err)
		}
		first := uuidClock.reserve(time.Now().UnixNano(), f.N)
		return f.Each(func(i int) (err error) {
			nanos := first + int64(i)
			micros := nanos / 1000
			if len(f.Args) > 0 {
				micros, err = shifted(f, i, micros)
			}
			stampUUID(&out[i], uint64(micros), uint64(nanos%1000))
			return err
		})
	}, nil
}

// stampUUID writes a time, the version and the variant over random bytes. The fraction of the millisecond has 20 bits, where
// PostgreSQL has 12, so that a load of more than 4,096 rows in a millisecond does not run ahead of the clock. 54 bits stay random.
func stampUUID(u *[16]byte, micros, nanos uint64) {
	const version, variant = 0x7000, 0x80
	fraction := (micros%1000*1000 + nanos) << 20 / 1_000_000
	binary.BigEndian.PutUint64(u[:], (micros/1000)<<16|version|fraction>>8)
	u[8], u[9] = variant|byte(fraction)>>2, byte(fraction)<<6|u[9]&0x3f
}
