package casts

import (
	"skein/internal/base/i128"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
)

// RoundTime names the function that rounds the seconds of a timestamp or a time to 0 to 8 places.
const RoundTime = "round_time"

// postgresEpoch is 2000-01-01 in seconds. PostgreSQL counts from there, and rounds halves away from it.
const postgresEpoch = 946_684_800

func init() {
	var forms []scalar.Overload
	for _, kind := range []scalar.Kind{scalar.Timestamp, scalar.TimestampTZ, scalar.Time} {
		forms = append(forms, scalar.Overload{Params: []scalar.Kind{kind, scalar.Int4}, Result: scalar.ReturnsArg(0), Make: func(site *kernel.CallSite) (kernel.Func, error) {
			if kind == scalar.Time {
				return roundTime(1e6, 0), nil
			}
			return roundTime(calendar.UnitsPerSecond(site.Result), postgresEpoch), nil
		}})
	}
	scalar.Register(&scalar.Function{Name: RoundTime, Internal: true, Total: true, Properties: scalar.IncreasingInFirst,
		Doc: "Rounds the seconds to a number of places.", Overloads: forms})
}

func roundTime(perSecond, epoch int64) kernel.Func {
	return func(f *kernel.Frame) error {
		out := kernel.FixedOut[int64](f)
		return f.Each(func(i int) (err error) {
			x, step := kernel.At[int64](f.Args[0], i), perSecond/i128.Pow10Int64[min(max(scalar.IntArg(f.Args[1], i), 0), 9)]
			out[i] = x
			if step <= 1 || calendar.IsInfinite(x, perSecond) {
				return nil
			}
			change := -calendar.FloorMod(x, step)
			if -2*change > step || -2*change == step && x >= epoch*perSecond {
				change += step
			}
			out[i], err = calendar.ToTimestamp(i128.From64(x).Add(i128.From64(change)), perSecond)
			return err
		})
	}
}
