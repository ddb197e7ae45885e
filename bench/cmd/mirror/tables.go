package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	// settleTime lets the work after a copy end, and the sizes of Skein's tablets reach its gateway.
	settleTime = 2 * time.Second
	idleTime   = 5 * time.Second
	// mostIdlePercent bounds PostgreSQL's share of a core.
	mostIdlePercent = 1

	sixteenColumns = `id bigint PRIMARY KEY, a int, b int, c bigint, d bigint, e text, f text, g varchar(80), h varchar(255),
		i boolean, j date, k timestamptz, l timestamptz, m numeric(12, 2), n uuid, o jsonb`
)

// measureTables measures an idle mirror and its one-row commits, with 50 and with 500 tables. Each number gets its own servers.
func measureTables(ctx context.Context, r *rig) error {
	if r.older && !r.beforeMany {
		return r.measureWith(ctx, 50)
	}
	few := &rig{options: r.options, binary: r.binary, older: r.older}
	if err := few.run(ctx, func(ctx context.Context, r *rig) error { return r.measureWith(ctx, 50) }); err != nil {
		return err
	}
	r.figures = few.figures
	return r.measureWith(ctx, 500)
}

func (r *rig) measureWith(ctx context.Context, tables int) error {
	names := make([]string, tables)
	for i := range names {
		names[i] = fmt.Sprintf("t%d", i)
		if err := r.Exec(ctx, "CREATE TABLE %s (%s)", names[i], sixteenColumns); err != nil {
			return err
		}
	}
	if err := r.Exec(ctx, "ANALYZE"); err != nil { // of the catalog, as autovacuum would
		return err
	}
	return r.withMirror(ctx, "public", strings.Join(names, ","), func(m *mirror) error {
		r.figures.Add(m.lags[0].Seconds(), "%d tables: first copy, s", tables)
		if err := m.catchUp(ctx); err != nil {
			return err
		}
		if err := m.wait(ctx, settleTime); err != nil {
			return err
		}
		idle, err := r.usageOf(ctx, func() error { return m.wait(ctx, idleTime) })
		if err != nil {
			return err
		}
		r.figures.AddWithGoal(100*idle.postgres.Seconds()/idle.elapsed.Seconds(), mostIdlePercent, "%d tables, idle: PostgreSQL's CPU, %% of a core", tables)
		r.figures.Add(100*idle.skein.Seconds()/idle.elapsed.Seconds(), "%d tables, idle: Skein's CPU, %% of a core", tables)
		return m.measureCommits(ctx, tables, idle)
	})
}

// measureCommits sends one marker after the other. Skein's figures include the queries that wait for them.
func (m *mirror) measureCommits(ctx context.Context, tables int, idle usage) error {
	before, err := m.historyBytes(ctx)
	if err != nil {
		return err
	}
	used, err := m.usageOf(ctx, func() (err error) {
		for i := 0; err == nil && i < m.commits; i++ {
			err = m.catchUp(ctx)
		}
		return err
	})
	if err == nil {
		err = m.wait(ctx, settleTime)
	}
	if err != nil {
		return err
	}
	after, err := m.historyBytes(ctx)
	if err != nil {
		return err
	}
	add := func(total float64, what string) {
		m.figures.Add(total/float64(m.commits), "%d tables, one commit: %s", tables, what)
	}
	add(1000*used.postgres.Seconds(), "PostgreSQL's CPU, ms")
	add(1000*used.skein.Seconds(), "Skein's CPU, ms")
	add(1000*(used.skein.Seconds()-idle.skein.Seconds()*used.elapsed.Seconds()/idle.elapsed.Seconds()), "Skein's CPU above idle, ms")
	add(after-before, "Skein's history, bytes")
	return nil
}

// historyBytes returns the size of the replaced rows of all tables, including the mirror's state.
func (r *rig) historyBytes(ctx context.Context) (float64, error) {
	text, err := r.Ask(ctx, "SELECT sum(history_bytes)::bigint FROM skein.table_history WHERE state = 'live' AND table_schema = 'public'")
	if err != nil {
		return 0, err
	}
	return strconv.ParseFloat(text, 64)
}
