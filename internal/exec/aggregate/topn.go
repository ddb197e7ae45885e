package aggregate

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
)

// TopSuffix turns the name of min, max, arg_min or arg_max into that of its form with a last
// argument n, which returns an array of the first n values.
const TopSuffix = ".n"

func init() {
	register(topValues("min", false, orderedParam))
	register(topValues("max", true, orderedParam))
	register(topValues("arg_min", false, Param{}, orderedParam))
	register(topValues("arg_max", true, Param{}, orderedParam))
}

// topValues describes such a function. The last of params is the key. It skips a row if the value or
// the key is NULL. ORDER BY breaks ties, and then the earlier row wins. All rows must have the same n.
func topValues(name string, largest bool, params ...Param) Func {
	key := SortKey{Column: len(params) - 1, Descending: largest}
	return Func{
		Name:           name + TopSuffix,
		Internal:       true,
		Params:         append(params, Param{Type: catalog.BigInt, Direct: true}),
		Result:         listOfFirstArg,
		OrderSensitive: true,
		AppliesOrder:   true,
		State:          []StateColumn{{Type: listOfFirstArg, Nullable: true}, {Suffix: "_keys", Type: always(catalog.Bytea), Nullable: true}},
		LargeState:     true,
		KeepsRows:      true,
		New:            func(in Input) (Accumulator, error) { return newTopState(in, key) },
		Slide: &Sliding{Key: &key, New: func(all Groups) (Slider, error) {
			s := firstRows{name: name, limit: 1, emit: emitArrays}
			if len(all.Order) > 0 {
				var n columnar.Vector
				all.Args[len(params)].Gather(all.Order[:1], &n)
				s.limit = topLimit(&n, 0)
			}
			return s.slide(all)
		}},
	}
}

func listOfFirstArg(args []arrow.DataType) arrow.DataType { return arrow.ListOf(args[0]) }

// topLimit returns how many values to keep. Unless n is positive, they suffice for a slice [1:n] of the result.
func topLimit(n *columnar.Vector, row int) int {
	if n.IsNull(row) {
		return 1
	}
	return int(min(max(fixedAt[uint64](n, row), 1), math.MaxInt32))
}
