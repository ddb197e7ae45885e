package aggregate

import "skein/catalog"

func init() {
	register(picker("first", false))
	register(picker("last", true))
	register(argExtremum(false, "arg_min", "min_by", "argmin"))
	register(argExtremum(true, "arg_max", "max_by", "argmax"))
}

// pickColumns are a value and the sort key of its row. The key is NULL without a row.
var pickColumns = []StateColumn{
	{Type: firstArg, Nullable: true},
	{Suffix: "_key", Type: always(catalog.Bytea), Nullable: true},
}

// picker describes first and last. Their result may be the NULL of a row.
func picker(name string, last bool) Func {
	return Func{
		Name:           name,
		Params:         []Param{{}},
		Result:         firstArg,
		KeepsNulls:     true,
		OrderSensitive: true,
		AppliesOrder:   true,
		State:          pickColumns,
		Slide:          picking(nil, last),
		New:            func(in Input) (Accumulator, error) { return newPickState(in, in.Order, nil, last), nil },
	}
}

// argExtremum describes arg_min and arg_max. They skip a row if either argument is NULL.
// ORDER BY breaks ties.
func argExtremum(largest bool, name string, aliases ...string) Func {
	return Func{
		Name:           name,
		Aliases:        aliases,
		Params:         []Param{{}, orderedParam},
		Result:         firstArg,
		OrderSensitive: true,
		AppliesOrder:   true,
		State:          pickColumns,
		Slide:          picking(&SortKey{Column: 1, Descending: largest}, false),
		New: func(in Input) (Accumulator, error) {
			order := append([]SortKey{{Column: in.Columns[1], Descending: largest}}, in.Order...)
			return newPickState(in, order, in.Columns, false), nil
		},
	}
}
