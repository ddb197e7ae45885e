package aggregate

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
)

// Phases names the functions that compute an aggregate in two phases, with ordinary
// columns between them. A plan can therefore put a join between the phases.
type Phases struct {
	// States take the function's arguments. Each returns one column of its partial state.
	States []string
	// Merge takes those columns and returns the function's result. It ignores a row in
	// which they are all NULL.
	Merge string
}

// phaseFuncs are the functions that Phases and Selection name. SQL cannot call them.
var phaseFuncs = map[string]*Func{}

// addPhases derives the phases of f. They have phases too, so that phases can be added
// repeatedly: for avg, these are avg.state1, avg.state2, avg.merge, avg.merge.state1 and
// avg.merge.state2.
func addPhases(f *Func) {
	merge := &Func{
		Name: f.Name + ".merge", Params: make([]Param, len(f.State)), ZeroIfEmpty: f.ZeroIfEmpty,
		State: slices.Clone(f.State),
		New: func(in Input) (Accumulator, error) {
			in.Merge = true
			return f.New(in)
		},
	}
	for i := range merge.State {
		merge.State[i].Type = func(args []arrow.DataType) arrow.DataType { return args[i] }
	}
	phaseFuncs[merge.Name] = merge
	stateName := func(of *Func, i int) string { return of.Name + ".state" + strconv.Itoa(i+1) }
	for _, whole := range []*Func{f, merge} {
		whole.Phases = &Phases{Merge: merge.Name}
		for i := range whole.State {
			whole.Phases.States = append(whole.Phases.States, stateName(whole, i))
		}
		for i, column := range whole.State {
			phaseFuncs[stateName(whole, i)] = &Func{
				Name: stateName(whole, i), Params: whole.Params, Star: whole.Star, Result: column.Type, ZeroIfEmpty: !column.Nullable,
				State: whole.State, SharedState: cmp.Or(whole.SharedState, whole.Name),
				Phases: &Phases{States: whole.Phases.States, Merge: stateName(merge, i)},
				New:    func(in Input) (Accumulator, error) { return newStateColumn(whole, i, in) },
			}
		}
	}
}

// stateColumn is an accumulator whose result is one column of its partial state.
type stateColumn struct {
	Accumulator
	index   int
	columns []*columnar.Vector
}

// unwrap returns the accumulator that has the partial states of state.
func unwrap(state Accumulator) Accumulator {
	if s, ok := state.(*stateColumn); ok {
		return unwrap(s.Accumulator)
	}
	return state
}

// limitedStateColumn is a stateColumn over a BatchLimiter.
type limitedStateColumn struct {
	*stateColumn
	BatchLimiter
}

func newStateColumn(f *Func, index int, in Input) (Accumulator, error) {
	inner, err := f.New(in)
	if err != nil {
		return nil, err
	}
	args := make([]arrow.DataType, len(in.Types))
	for i, dt := range in.Types {
		args[i] = catalog.PublicType(dt)
	}
	s := &stateColumn{Accumulator: inner, index: index}
	for i, column := range f.State {
		if in.Merge {
			s.columns = append(s.columns, &columnar.Vector{Type: in.Types[i]})
		} else {
			s.columns = append(s.columns, &columnar.Vector{Type: catalog.PhysicalType(column.Type(args))})
		}
	}
	if limiter, ok := inner.(BatchLimiter); ok {
		return limitedStateColumn{s, limiter}, nil
	}
	return s, nil
}

func (s *stateColumn) CanReturn(dt arrow.DataType) bool {
	return dt.ID() == s.columns[s.index].Type.ID()
}

func (s *stateColumn) EmitResult(lo, hi int, out *columnar.Vector) error {
	s.columns[s.index] = out
	s.EmitState(lo, hi, s.columns)
	return nil
}
