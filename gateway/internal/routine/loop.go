package routine

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/gateway/internal/plpgsql"
	"skein/internal/types/coltype"
	"skein/internal/types/datum"
	"skein/sqlstate"
)

// repeat runs the body of a loop as long as advance reports true. It also reports whether the body has run at all.
func (f *frame) repeat(ctx context.Context, l *plpgsql.Loop, advance func() (bool, error)) (_ jump, ran bool, _ error) {
	for {
		f.place = l.Place
		if err := f.step(ctx); err != nil {
			return jump{}, ran, err
		}
		if more, err := advance(); err != nil || !more {
			return jump{}, ran, err
		}
		ran = true
		switch end, err := f.statements(ctx, l.Body); {
		case err != nil, end.returns, end.to != nil && end.to != l.Label:
			return end, ran, err
		case end.to == l.Label && !end.continues:
			return jump{}, ran, nil
		}
	}
}

// repeatFinding is repeat for the loops that set FOUND when they end.
func (f *frame) repeatFinding(ctx context.Context, l *plpgsql.Loop, advance func() (bool, error)) (jump, error) {
	end, ran, err := f.repeat(ctx, l, advance)
	if err == nil {
		f.setFound(ran)
	}
	return end, err
}

func (f *frame) while(ctx context.Context, l *plpgsql.Loop) (jump, error) {
	end, _, err := f.repeat(ctx, l, func() (bool, error) { return f.holdsIfAny(ctx, l.While) })
	return end, err
}

func (f *frame) forRange(ctx context.Context, s *plpgsql.ForRange) (jump, error) {
	var err error
	bound := func(e *plpgsql.SQL, what string) int64 {
		if e == nil || err != nil {
			return 1
		}
		var v value
		if v, err = f.evaluateAs(ctx, e, integerType); err == nil && v.isNull() {
			err = sqlstate.New(sqlstate.NullValueNotAllowed, "%s of FOR loop cannot be null", what)
		}
		n, _ := v.Value.(int64)
		return n
	}
	next, last, step := bound(s.From, "lower bound"), bound(s.To, "upper bound"), bound(s.Step, "BY value")
	switch {
	case err != nil:
		return jump{}, err
	case step <= 0:
		return jump{}, sqlstate.New(sqlstate.InvalidParameter, "BY value of FOR loop must be greater than zero")
	case s.Reverse:
		step = -step
	}
	counter := &f.cells[s.Counter.Slot]
	counter.declared = integerType
	return f.repeatFinding(ctx, &s.Loop, func() (bool, error) {
		if step > 0 && next > last || step < 0 && next < last {
			return false, nil
		}
		counter.value = valueOf(next, catalog.Integer)
		next += step
		return true, nil
	})
}

// forRows reads all rows before the first round, so the loop sees none of its own changes and can commit.
func (f *frame) forRows(ctx context.Context, s *plpgsql.ForRows) (jump, error) {
	query := s.Query
	if s.Cursor != nil {
		query.Static = s.Cursor.Cursor.Query
		if err := f.setCursorArguments(ctx, *s.Cursor); err != nil {
			return jump{}, err
		}
		if err := f.initialize(ctx, s.Targets[0].Variable); err != nil {
			return jump{}, err
		}
	}
	result, err := f.open(ctx, query, "", Want{})
	if err != nil {
		return jump{}, err
	}
	defer result.close()
	if err := result.requireResultSet(); err != nil {
		return jump{}, err
	}
	if result.changesRows() {
		f.writingLoops++
		defer func() { f.writingLoops-- }()
	}
	return f.repeatFinding(ctx, &s.Loop, func() (bool, error) {
		row, found, err := result.next(ctx)
		if err == nil && (found || result.count == 0) {
			err = f.storeRow(ctx, s.Targets, row)
		}
		return found, err
	})
}

func (f *frame) forEach(ctx context.Context, s *plpgsql.ForEach) (jump, error) {
	array, err := f.evaluate(ctx, s.Array)
	if err != nil {
		return jump{}, err
	}
	if err := f.checkForEach(s, array); err != nil {
		return jump{}, err
	}
	elements, err := exec.ConstVector(&array.Literal, 1)
	if err != nil {
		return jump{}, err
	}
	if err := f.memory.Reserve(array.size()); err != nil {
		return jump{}, err
	}
	defer f.memory.Release(array.size())
	_, dims := coltype.Leaf(array.DataType)
	dt := array.DataType
	for range dims - s.Slice { // The vector was built from one value, so each level holds all of its elements and no others.
		elements, dt = elements.Children[0], dt.(*arrow.ListType).Elem()
	}
	next := 0
	return f.repeatFinding(ctx, &s.Loop, func() (bool, error) {
		if next == elements.Len {
			return false, nil
		}
		element := valueOf(datum.At(elements, next), dt)
		next++
		if len(s.Targets) == 1 {
			return true, f.store(ctx, s.Targets[0], element)
		}
		if !element.isRow() {
			return false, sqlstate.New(sqlstate.DatatypeMismatch, "cannot assign non-composite value to a row variable")
		}
		return true, f.storeRow(ctx, s.Targets, element)
	})
}

func (f *frame) checkForEach(s *plpgsql.ForEach, array value) error {
	_, dims := coltype.Leaf(array.DataType)
	target, _, err := f.load(s.Targets[0])
	if err != nil {
		return err
	}
	switch takesArrays := len(s.Targets) == 1 && target.DataType.ID() == arrow.LIST; {
	case array.isNull():
		return sqlstate.New(sqlstate.NullValueNotAllowed, "FOREACH expression must not be null")
	case dims == 0:
		return sqlstate.New(sqlstate.DatatypeMismatch, "FOREACH expression must yield an array, not type %s", catalog.TypeName(array.DataType))
	case s.Slice > dims:
		return sqlstate.New(sqlstate.ArraySubscript, "slice dimension (%d) is out of the valid range 0..%d", s.Slice, dims)
	case s.Slice > 0 && !takesArrays:
		return sqlstate.New(sqlstate.DatatypeMismatch, "FOREACH ... SLICE loop variable must be of an array type")
	case s.Slice == 0 && takesArrays:
		return sqlstate.New(sqlstate.DatatypeMismatch, "FOREACH loop variable must not be of an array type")
	}
	return nil
}
