package aggregate

import (
	"skein/columnar"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
)

func init() {
	register(Func{
		Name:              "any_value",
		Params:            []Param{{}},
		Result:            firstArg,
		PreservesNotNull:  true,
		IgnoresDuplicates: true,
		OrderSensitive:    true,
		State:             []StateColumn{{Type: firstArg, Nullable: true}},
		New:               newFirstState,
		Slide:             picking(nil, false),
	})
}

// newFirstState returns the state of ANY_VALUE: the first value that arrives.
func newFirstState(in Input) (Accumulator, error) {
	dt, col, acct := in.Types[0], in.Columns[0], in.Account
	switch columnar.Width(dt) {
	case 1:
		return &extremeByState[uint8]{acct: acct, col: col, compare: keepFirst[uint8]}, nil
	case 2:
		return &extremeByState[uint16]{acct: acct, col: col, compare: keepFirst[uint16]}, nil
	case 4:
		return &extremeByState[uint32]{acct: acct, col: col, compare: keepFirst[uint32]}, nil
	case 8:
		return &extremeByState[uint64]{acct: acct, col: col, compare: keepFirst[uint64]}, nil
	case 16:
		return &extremeByState[vec.Word128]{acct: acct, col: col, compare: keepFirst[vec.Word128]}, nil
	}
	if coltype.LayoutOf(dt) == coltype.Bytes {
		return &extremeBytesState{sliceState: sliceState[byte]{acct: acct}, col: col, first: true}, nil
	}
	return newPickState(in, nil, in.Columns, false), nil
}

func keepFirst[T any](_, _ T) int { return 0 }
