package backupstore

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"skein/internal/exec/calendar"
	"skein/internal/types/coltype"
)

// hasInfinity reports whether an array holds an infinite date or timestamp, at any depth.
func hasInfinity(a arrow.Array) bool {
	return someLeaf(a, func(a arrow.Array) bool {
		switch a := a.(type) {
		case *array.Date32:
			return someInfinite(a, a.Date32Values())
		case *array.Timestamp:
			return someInfinite(a, a.TimestampValues())
		}
		return false
	})
}

// hasInfiniteInterval is hasInfinity for intervals.
func hasInfiniteInterval(a arrow.Array) bool {
	return someLeaf(a, func(a arrow.Array) bool {
		intervals, ok := a.(*array.MonthDayNanoInterval)
		for i := 0; ok && i < a.Len(); i++ {
			if calendar.IntervalSign(intervals.Value(i)) != 0 && a.IsValid(i) {
				return true
			}
		}
		return false
	})
}

// someLeaf reports whether test holds for any array of scalars within a, including a itself.
func someLeaf(a arrow.Array, test func(arrow.Array) bool) bool {
	switch a := a.(type) {
	case *array.List:
		return someLeaf(a.ListValues(), test)
	case *array.Struct:
		for i := range a.NumField() {
			if someLeaf(a.Field(i), test) {
				return true
			}
		}
		return false
	}
	return test(a)
}

func someInfinite[T arrow.Date32 | arrow.Timestamp](a arrow.Array, values []T) bool {
	dt := a.DataType()
	for i, x := range values {
		if coltype.InfinitySign(dt, int64(x)) != 0 && a.IsValid(i) {
			return true
		}
	}
	return false
}
