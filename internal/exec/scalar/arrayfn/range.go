package arrayfn

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	f := &scalar.Function{Name: "range", SetColumn: "range",
		Doc: "The values from a start (0) up to but without a stop, by a step (1). In FROM it returns one row for each."}
	for n := 1; n <= 3; n++ {
		f.Overloads = append(f.Overloads, form(scalar.Returns(arrow.ListOf(catalog.BigInt)), lists(integerRange), slices.Repeat([]scalar.Kind{scalar.Int8}, n)...))
	}
	f.Overloads = append(f.Overloads, timeForms(false)...)
	scalar.Register(f, internal("range_length", false, values(rangeLength)))
}

// rangeAt reads the arguments ([start,] stop [, step]) of a row. A step of 0 gives no values.
func rangeAt(f *kernel.Frame, i int) (start, step int64, length uint64) {
	stop, step := kernel.At[int64](f.Args[0], i), 1
	if len(f.Args) > 1 {
		start, stop = stop, kernel.At[int64](f.Args[1], i)
	}
	if len(f.Args) > 2 {
		step = kernel.At[int64](f.Args[2], i)
	}
	switch {
	case step > 0 && start < stop:
		length = uint64(stop-start-1)/uint64(step) + 1
	case step < 0 && start > stop:
		length = uint64(start-stop-1)/uint64(-step) + 1
	}
	return start, step, length
}

func integerRange(f *kernel.Frame, b *columnar.Builder, i int) error {
	start, step, length := rangeAt(f, i)
	if err := f.Fits(8 * int(min(length, maxSeriesRows))); err != nil {
		return err
	}
	if length > columnar.BatchRows { // Growing step by step would leave several copies behind.
		b.Grow(int(length))
	}
	for k := range int64(length) {
		columnar.AppendFixed(b, start+k*step)
	}
	return nil
}

// rangeLength is seriesLength without the stop, for bigints.
func rangeLength(f *kernel.Frame, b *columnar.Builder, i int) error {
	_, step, length := rangeAt(f, i)
	if step == 0 {
		return zeroStepError()
	}
	if length > maxSeriesRows {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "range has more than 2^40 rows")
	}
	columnar.AppendFixed(b, int64(length))
	return nil
}
