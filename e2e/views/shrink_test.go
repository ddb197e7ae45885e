package views

import (
	"errors"
	"slices"
)

// shrink looks for a smaller scenario that fails too, and returns it with its error.
func shrink(s scenario, err error, attempts int, play func(scenario) error) (scenario, error) {
	var f failure
	if !errors.As(err, &f) {
		return s, err
	}
	candidates := []scenario{s.reducedTo(f.view, f.round)}
	for ; len(candidates) > 0 && attempts > 0; attempts-- {
		if next := candidates[0]; errors.As(play(next), &f) {
			s, err = next.reducedTo(f.view, f.round), f
			candidates = s.smaller()
		} else {
			candidates = candidates[1:]
		}
	}
	return s, err
}

// reducedTo keeps the first rounds, and what one view needs.
func (s scenario) reducedTo(view *relation, rounds int) scenario {
	needed := view.beneath()
	for _, v := range slices.Backward(s.views) {
		if slices.Contains(needed, v) {
			needed = append(needed, v.beneath()...)
		}
	}
	relevant := func(writes []write) []write {
		return slices.DeleteFunc(slices.Clone(writes), func(w write) bool { return !slices.Contains(needed, w.table) })
	}
	s.views = append(slices.DeleteFunc(slices.Clone(s.views), func(v *relation) bool { return !slices.Contains(needed, v) }), view)
	s.setup, s.rounds = relevant(s.setup), slices.Clone(s.rounds[:rounds])
	for i, r := range s.rounds {
		s.rounds[i].alterations, s.rounds[i].transactions = relevant(r.alterations), nil
		for _, writes := range r.transactions {
			if writes = relevant(writes); len(writes) > 0 {
				s.rounds[i].transactions = append(s.rounds[i].transactions, writes)
			}
		}
	}
	return s
}

// smaller lists the scenarios with one simplification, the largest steps first.
func (s scenario) smaller() (out []scenario) {
	replace := func(from, to int, with ...round) {
		next := s
		next.rounds = slices.Concat(s.rounds[:from], with, s.rounds[to:])
		out = append(out, next)
	}
	if len(s.rounds) > 2 {
		replace(0, len(s.rounds)-1)
	}
	view := s.views[len(s.views)-1]
	for _, in := range view.inputs {
		if part := *in; part.storage < materializedView {
			part.storage, part.name = materializedView, view.name
			out = append(out, s.reducedTo(&part, len(s.rounds)))
		}
	}
	for i := range len(s.rounds) - 1 {
		replace(i, i+1)
	}
	for i, r := range s.rounds {
		if r.event != calm || len(r.alterations) > 0 {
			replace(i, i+1, round{transactions: r.transactions, skipped: r.skipped})
		}
		for j := range r.transactions {
			fewer := r
			fewer.transactions = slices.Concat(r.transactions[:j], r.transactions[j+1:])
			replace(i, i+1, fewer)
		}
	}
	return out
}
