package arrayfn

import (
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
	"skein/sqlstate"
)

// numericSeriesLength is seriesLength for numerics.
func numericSeriesLength(f *kernel.Frame, b *columnar.Builder, i int) error {
	start, stop, step := numericvec.At(f.Args[0], i), numericvec.At(f.Args[1], i), numericvec.At(f.Args[2], i)
	span := stop.Plus(start.Neg())
	switch {
	case !span.IsFinite(), !step.IsFinite():
		return sqlstate.New(sqlstate.InvalidParameter, "the start, stop and step of a series cannot be NaN or infinite")
	case step.IsZero():
		return zeroStepError()
	case span.Sign() == -step.Sign():
		columnar.AppendFixed(b, int64(0))
		return nil
	}
	steps, err := span.DivWhole(step)
	if err != nil || steps.Cmp(numeric.FromInt64(maxSeriesRows, 0)) >= 0 {
		return longSeriesError()
	}
	n, _ := steps.Small()
	columnar.AppendFixed(b, int64(n.Lo+1))
	return f.Interrupted()
}

// numericSeriesValue is seriesValue for numerics. The first value keeps its own scale.
func numericSeriesValue(f *kernel.Frame) error {
	return f.Numerics(func(i int) (numeric.Value, error) {
		start, steps := numericvec.At(f.Args[0], i), numericvec.At(f.Args[2], i)
		if steps.IsZero() {
			return start, nil
		}
		return start.Add(numericvec.At(f.Args[1], i).Times(steps))
	})
}
