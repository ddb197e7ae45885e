package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/bench/internal/figures"
	"skein/bench/internal/skeinproc"
	"skein/internal/testing/compare"
)

// refreshesPerRound is how many refreshes with reuse are measured for each one without. They are short beside the clock's tick.
const refreshesPerRound = 10

func measureLayout(ctx context.Context, o *options, layout string) (list figures.List, _ error) {
	err := withRig(ctx, o, layout, func(r *rig) error {
		group, ctx := errgroup.WithContext(ctx)
		measured := make(chan struct{})
		group.Go(func() error { return r.ingest(ctx, measured) })
		group.Go(func() error {
			defer close(measured)
			return r.measure(ctx, &list)
		})
		return group.Wait()
	})
	return list, err
}

func (r *rig) measure(ctx context.Context, list *figures.List) error {
	if err := r.measureRefreshes(ctx, list, "without a join", plainPanels); err != nil {
		return err
	}
	if err := r.measureRefreshes(ctx, list, "with a join", joinedPanels); err != nil {
		return err
	}
	all := slices.Concat(plainPanels, joinedPanels)
	if err := r.verify(ctx, all); err != nil {
		return err
	}
	if err := r.measureTogether(ctx, list, all); err != nil {
		return err
	}
	return r.measureUnique(ctx, list, all)
}

func run(ctx context.Context, c *skeinproc.Client, query string) error {
	if _, _, err := c.Drain(ctx, query); err != nil {
		return fmt.Errorf("%s: %w", query, err)
	}
	return nil
}

// refresh runs some panels so many times, and adds the CPU time of each to its sum.
func (r *rig) refresh(ctx context.Context, c *skeinproc.Client, panels []panel, times int, sums []time.Duration) error {
	for range times {
		period := r.period()
		for i, p := range panels {
			if err := r.spent(&sums[i], func() error { return run(ctx, c, p.with(period)) }); err != nil {
				return err
			}
		}
	}
	return nil
}

func total(times []time.Duration) (sum time.Duration) {
	for _, t := range times {
		sum += t
	}
	return sum
}

func millis(d time.Duration, runs int) float64 { return d.Seconds() * 1000 / float64(runs) }

func (r *rig) measureRefreshes(ctx context.Context, list *figures.List, kind string, panels []panel) error {
	sums := func() []time.Duration { return make([]time.Duration, len(panels)) }
	first, filling, with, without := sums(), sums(), sums(), sums()
	if err := errors.Join(r.refresh(ctx, r.viewers[0], panels, 1, first), r.refresh(ctx, r.viewers[0], panels, 1, filling)); err != nil {
		return err
	}
	for range r.rounds {
		err := errors.Join(r.refresh(ctx, r.without, panels, 1, without), r.refresh(ctx, r.viewers[0], panels, refreshesPerRound, with))
		if err != nil {
			return err
		}
	}
	reusing := r.rounds * refreshesPerRound
	if r.verbose {
		for i, p := range panels {
			fmt.Printf("%7.1f ms with reuse, %7.1f without: %s\n", millis(with[i], reusing), millis(without[i], r.rounds), p)
		}
	}
	fresh, reused := millis(total(without), r.rounds), millis(total(with), reusing)
	list.Add(fresh, "%d panels %s: CPU ms without reuse", len(panels), kind)
	list.Add(reused, "  %s: CPU ms with reuse", kind)
	list.AddWithGoal(reused/fresh, refreshGoal, "  %s: ratio", kind)
	list.Add(millis(total(filling), 1)/fresh, "  %s: ratio of the refresh that fills the cache", kind)
	return nil
}

// verify compares the results with and without reuse. It also fails if no panel reuses anything.
func (r *rig) verify(ctx context.Context, panels []panel) error {
	r.ingesting.Lock()
	defer r.ingesting.Unlock()
	period := r.fixedPeriod()
	for _, p := range panels {
		got, _, err := r.viewers[0].Query(ctx, p.with(period))
		want, _, errWithout := r.without.Query(ctx, p.with(period))
		if err := errors.Join(err, errWithout); err != nil {
			return fmt.Errorf("%s: %w", p, err)
		}
		if difference := compare.Difference(got, want, nil); difference != "" || len(want) == 0 {
			return fmt.Errorf("%s: reuse changes the %d rows: %s", p, len(want), difference)
		}
	}
	plan, _, err := r.viewers[0].Query(ctx, "EXPLAIN ANALYZE "+panels[1].with(period))
	if err == nil && !strings.Contains(fmt.Sprint(plan), "query cache: reused") {
		return fmt.Errorf("%s: nothing is reused: %v", panels[1], plan)
	}
	return err
}

// measureTogether lets all viewers send each panel at once. No query before them had its condition.
func (r *rig) measureTogether(ctx context.Context, list *figures.List, panels []panel) error {
	var one, all time.Duration
	for _, p := range panels {
		query := p.with(r.fixedPeriod() + r.uniqueCondition())
		if err := r.spent(&one, func() error { return run(ctx, r.without, query) }); err != nil {
			return err
		}
		err := r.spent(&all, func() error {
			var group errgroup.Group
			for _, c := range r.viewers {
				group.Go(func() error { return run(ctx, c, query) })
			}
			return group.Wait()
		})
		if err != nil {
			return err
		}
	}
	list.AddWithGoal(all.Seconds()/one.Seconds(), togetherGoal, "%d identical new queries at once: CPU ratio to one", viewers)
	return nil
}

// measureUnique runs queries that never repeat. The two sessions take turns at going first.
func (r *rig) measureUnique(ctx context.Context, list *figures.List, panels []panel) error {
	var sums [2]time.Duration
	clients := [2]*skeinproc.Client{r.without, r.viewers[0]}
	for round := range r.rounds {
		for i, p := range panels {
			for turn := range clients {
				side := (round + i + turn) % len(clients)
				query := p.with(r.period() + r.uniqueCondition())
				if err := r.spent(&sums[side], func() error { return run(ctx, clients[side], query) }); err != nil {
					return err
				}
			}
		}
	}
	list.AddWithGoal(sums[1].Seconds()/sums[0].Seconds(), uniqueGoal, "queries that never repeat: CPU ratio")
	return nil
}
