package main

import (
	"context"
	"slices"
)

// series is what one server did in its turns.
type series struct {
	rates                 []float64
	transactions, entries int64
}

// takeTurns runs a script on each server in turn. Each round starts with the next server, so that drift favors none.
func takeTurns(ctx context.Context, o *options, script string, banks ...*bank) ([]series, error) {
	all := make([]series, len(banks))
	for round := range o.turns {
		for i := range banks {
			at := (round + i) % len(banks)
			b, s := banks[at], &all[at]
			entries, err := countEntries(ctx, b.workers, func() error {
				turn, err := b.run(ctx, o, script, o.seconds)
				s.rates = append(s.rates, turn.rate)
				s.transactions += turn.transactions
				return err
			})
			if err != nil {
				return nil, err
			}
			s.entries += entries
		}
	}
	return all, nil
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// medianRatio divides the figures of the same round, which cancels the drift between rounds.
func medianRatio(values, bases []float64) float64 {
	ratios := make([]float64, len(values))
	for i := range ratios {
		ratios[i] = values[i] / bases[i]
	}
	return median(ratios)
}
