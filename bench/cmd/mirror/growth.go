package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

const (
	// A transaction of goalRows may take goalSeconds.
	goalRows, goalSeconds = 1_000_000, 10
	// mostTimeGrowth bounds the growth of the time per row, for four times the rows.
	mostTimeGrowth = 1.5
)

// keys has the expression for each value of --key.
var keys = map[string]string{"uuid": "md5(i::text)::uuid", "integer": "i", "none": "i"}

// measureGrowth updates all rows of three tables, each four times as large as the last.
// The older build gets only the smallest, because its time may grow with the square.
func measureGrowth(ctx context.Context, r *rig) error {
	sizes := []int{r.rows / 16, r.rows / 4, r.rows}
	if r.older {
		sizes = sizes[:1]
	}
	var tables []string
	for i, rows := range sizes {
		tables = append(tables, fmt.Sprintf("accounts_%d", rows))
		if err := r.createAccounts(ctx, tables[i], r.key, rows, 45); err != nil { // The free space spares PostgreSQL the updates of its index.
			return err
		}
	}
	return r.withMirror(ctx, "public", strings.Join(tables, ","), func(m *mirror) error {
		err := m.measureUpdates(ctx, sizes, "UPDATE accounts_%d SET balance = balance + 1")
		for i := 0; err == nil && i < len(tables); i++ {
			err = r.Compare(ctx, "SELECT concat_ws(' ', count(*), sum(balance)) FROM "+tables[i])
		}
		return err
	})
}

// createAccounts fills a table whose rows are like pgbench's accounts.
func (r *rig) createAccounts(ctx context.Context, name, key string, rows, fillFactor int) error {
	identity := "ADD PRIMARY KEY (id)"
	if key == "none" {
		identity = "REPLICA IDENTITY FULL"
	}
	return r.Exec(ctx, `CREATE TABLE %s WITH (fillfactor = %d) AS SELECT %s AS id, i / 100000 AS branch, i AS balance, repeat(' ', 84) AS filler
		FROM generate_series(1, %d) i; ALTER TABLE %[1]s %[5]s`, name, fillFactor, keys[key], rows, identity)
}

// measureUpdates runs one transaction for each size, which the format of the statement gets. Its time
// runs from the commit in PostgreSQL until Skein has it.
func (m *mirror) measureUpdates(ctx context.Context, sizes []int, statement string) error {
	var lastPerRow, lastMemory float64
	for i, rows := range sizes {
		if err := m.Exec(ctx, statement, rows); err != nil {
			return err
		}
		m.memory = nil
		used, err := m.usageOf(ctx, func() error { return m.catchUp(ctx) })
		if err != nil {
			return err
		}
		perRow, memory, goal := used.elapsed.Seconds()/float64(rows), slices.Max(m.memory), 0.0
		if rows == goalRows {
			goal = goalSeconds
		}
		m.figures.AddWithGoal(used.elapsed.Seconds(), goal, "%d updated rows: time, s", rows)
		m.figures.Add(used.postgres.Seconds(), "%d updated rows: PostgreSQL's CPU, s", rows)
		m.figures.Add(used.skein.Seconds(), "%d updated rows: Skein's CPU, s", rows)
		m.figures.Add(memory, "%d updated rows: mirror's memory, MiB", rows)
		if i > 0 {
			m.figures.AddWithGoal(perRow/lastPerRow, mostTimeGrowth, "time per row, %d / %d", rows, sizes[i-1])
			m.figures.AddWithGoal(memory/lastMemory, mostMemoryGrowth, "mirror's memory, %d / %d", rows, sizes[i-1])
		}
		lastPerRow, lastMemory = perRow, memory
	}
	return nil
}
