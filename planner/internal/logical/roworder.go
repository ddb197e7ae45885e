package logical

import "skein/internal/exec/aggregate"

// ShowsRowOrder reports whether the result of a call depends on the order in which its rows arrive.
func ShowsRowOrder(c AggCall) bool {
	f := aggregate.Get(c.Func)
	return len(c.OrderBy) == 0 && c.Func != AnyValue && (f.OrderSensitive || f.Holistic != nil && f.Holistic.Concatenates)
}
