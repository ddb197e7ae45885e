package main

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"skein/bench/internal/figures"
)

const (
	pipelinedRows = 5000
	// pipelineRounds is how often each write runs, so that the ticks in which CPU time is counted do not matter.
	pipelineRounds = 40
	// pipelineTarget bounds the CPU time of a pipeline of inserts or upserts, as a multiple of that of one statement.
	pipelineTarget = 4
)

// pipelinedWrite is a write of one row, and a statement that does the same for arrays of keys and states.
type pipelinedWrite struct {
	name, each, whole string
	stored            int // rows in the table beforehand
	hasTarget         bool
}

const (
	insertOne = "INSERT INTO written VALUES ($1, $2)"
	insertAll = "INSERT INTO written SELECT * FROM unnest($1::bigint[], $2::text[])"
	orUpdate  = " ON CONFLICT (id) DO UPDATE SET state = excluded.state"
	sentRows  = "unnest($1::bigint[], $2::text[]) AS sent (id, state)"
)

var pipelinedKinds = []pipelinedWrite{
	{"INSERT", insertOne, insertAll, 0, true},
	{"Upsert", insertOne + orUpdate, insertAll + orUpdate, pipelinedRows / 2, true},
	{"UPDATE", "UPDATE written SET state = $2 WHERE id = $1", "UPDATE written SET state = sent.state FROM " + sentRows + " WHERE written.id = sent.id", pipelinedRows, false},
	{"DELETE", "DELETE FROM written WHERE id = $1 AND state <> $2", "DELETE FROM written USING " + sentRows + " WHERE written.id = sent.id AND written.state <> sent.state", pipelinedRows, false},
}

// pipelinedWrites compares the server's CPU time for a pgx batch with that for one statement with the same rows.
func pipelinedWrites(ctx context.Context, o *options, s *server) error {
	conn, err := s.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	keys, states := make([]int64, pipelinedRows), make([]string, pipelinedRows)
	for i := range keys {
		keys[i], states[i] = int64(i+1), fmt.Sprint("s", i%7)
	}
	fmt.Printf("%-20s %12s %13s %6s  Target, at most %d\n", fmt.Sprintf("CPU time, %d rows", pipelinedRows), "Pipeline, ms", "Statement, ms", "Ratio", pipelineTarget)
	var ratios figures.List
	for _, w := range pipelinedKinds {
		var spent [2]time.Duration
		var checksums [2]string
		for round := range 2 * pipelineRounds {
			way, batch := round%2, new(pgx.Batch)
			if way == 0 {
				for i := range keys {
					batch.Queue(w.each, keys[i], states[i])
				}
			} else {
				batch.Queue(w.whole, keys, states)
			}
			took, checksum, err := measureBatch(ctx, s, conn, w.stored, batch)
			if err != nil {
				return fmt.Errorf("%s: %w", w.name, err)
			}
			spent[way], checksums[way] = spent[way]+took, checksum
		}
		if checksums[0] != checksums[1] {
			return fmt.Errorf("%s: the pipeline leaves %s, and the statement %s", w.name, checksums[0], checksums[1])
		}
		ratio, target := spent[0].Seconds()/spent[1].Seconds(), ""
		if w.hasTarget {
			target = verdict(ratio <= pipelineTarget)
			ratios.AddWithGoal(ratio, pipelineTarget, "%s", w.name)
		} else {
			ratios.Add(ratio, "%s", w.name)
		}
		fmt.Printf("%-20s %12.1f %13.1f %6.1f  %s\n", w.name, 1000*spent[0].Seconds()/pipelineRounds, 1000*spent[1].Seconds()/pipelineRounds, ratio, target)
	}
	fmt.Println()
	o.saved["pipeline"] = ratios
	return nil
}

// measureBatch runs a batch in a transaction, on a new table with some rows. It returns the server's CPU time, and a checksum of the table.
func measureBatch(ctx context.Context, s *server, conn *pgx.Conn, stored int, batch *pgx.Batch) (took time.Duration, checksum string, err error) {
	_, err = conn.Exec(ctx, fmt.Sprintf(`DROP TABLE IF EXISTS written; CREATE TABLE written (id bigint PRIMARY KEY, state text);
		INSERT INTO written SELECT g, 'new' FROM generate_series(1, %d) g`, stored))
	if err != nil {
		return 0, "", err
	}
	before := s.ProcessorTime()
	if err := pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error { return tx.SendBatch(ctx, batch).Close() }); err != nil {
		return 0, "", err
	}
	took = s.ProcessorTime() - before
	err = conn.QueryRow(ctx, "SELECT concat_ws(' ', count(*), sum(id * ascii(right(state, 1)))) FROM written").Scan(&checksum)
	return took, checksum, err
}
