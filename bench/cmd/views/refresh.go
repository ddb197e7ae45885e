package main

import (
	"context"
	"fmt"
	"time"

	"skein/bench/internal/figures"
)

const (
	mostPercentOfFull = 5
	mostGrowth        = 2
	// productRounds is the number of rounds that change both sides of a join.
	productRounds = 3
)

// refreshTimes has the milliseconds of each round.
type refreshTimes struct{ incremental, full []float64 }

// measureRefresh compares incremental with full refreshes. The two sizes take turns, so that they meet the same noise.
func measureRefresh(ctx context.Context, s server, o options, out *figures.List) error {
	var tables []*sales
	for _, rows := range []int{o.rows, o.rows / 10} {
		t, err := loadSales(ctx, s, rows)
		if err != nil {
			return err
		}
		if err := s.exec(ctx, t.createView(t.name+"_full", ""), t.createView(t.name+"_incremental", incremental)); err != nil {
			return err
		}
		tables = append(tables, t)
	}
	times := make([]refreshTimes, len(tables))
	for range o.rounds {
		for i, t := range tables {
			if err := times[i].addRound(ctx, s, t, o.changes); err != nil {
				return err
			}
		}
	}
	for i, t := range tables {
		out.Add(median(times[i].full), "%d rows: full refresh, ms", t.rows)
		out.Add(median(times[i].incremental), "%d rows: incremental refresh, ms", t.rows)
		out.Add(percentile(times[i].incremental, 100), "%d rows: slowest incremental refresh, ms", t.rows)
	}
	large := median(times[0].incremental)
	out.AddWithGoal(100*large/median(times[0].full), mostPercentOfFull, "%d rows: incremental, %% of full", o.rows)
	out.AddWithGoal(large/median(times[1].incremental), mostGrowth, "incremental, %d / %d rows", o.rows, o.rows/10)

	var both refreshTimes
	for round := range productRounds {
		if err := s.exec(ctx, fmt.Sprintf("UPDATE products SET category = 'category ' || (id + 1) %% 50 WHERE id %% 1009 = %d", round)); err != nil {
			return err
		}
		if err := both.addRound(ctx, s, tables[0], o.changes); err != nil {
			return err
		}
	}
	out.Add(median(both.incremental), "%d rows, 10 products changed too: incremental refresh, ms", o.rows)
	return nil
}

// addRound changes a table, and then refreshes and compares its two views.
func (r *refreshTimes) addRound(ctx context.Context, s server, t *sales, changes int) error {
	if err := t.change(ctx, s, changes); err != nil {
		return err
	}
	refresh := func(view string, times *[]float64) error {
		began := time.Now()
		err := s.exec(ctx, "REFRESH MATERIALIZED VIEW "+view)
		*times = append(*times, millis(time.Since(began)))
		return err
	}
	view, plain := t.name+"_incremental", t.name+"_full"
	if err := refresh(view, &r.incremental); err != nil {
		return err
	}
	if err := refresh(plain, &r.full); err != nil {
		return err
	}
	if err := s.same(ctx, "SELECT last_mode FROM skein.materialized_views WHERE table_name = '"+view+"'", "SELECT 'incremental'"); err != nil {
		return err
	}
	return s.same(ctx, "SELECT * FROM "+view, "SELECT * FROM "+plain)
}
