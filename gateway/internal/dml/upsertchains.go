package dml

import (
	"context"
	"slices"

	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/internal/exec/rowrules"
)

// upsertChains runs DO UPDATE for parameter sets that repeat a key, so that each sees the row that the one before has left.
//
// Round n takes the nth incoming row of each key, and computes a new version of its row in memory. Only the last version
// is written, so the versions must agree in the keys that only the writer and the transaction check.
type upsertChains struct {
	*upsert
	incoming *columnar.Batch
	m        *matching
	rules    *rowrules.Rules // The writer checks only the last version.

	versions columnBuilders
	latest   []int32 // by value of the key: its row in versions, or none
	keyless  []int32 // the versions whose key has a NULL
}

// runChains is updateOrInsert with upsertChains.
func (u *upsert) runChains(ctx context.Context, incoming *columnar.Batch, m *matching) (err error) {
	c := &upsertChains{upsert: u, incoming: incoming, m: m, latest: slices.Repeat([]int32{none}, m.values.len())}
	c.rules, err = rowrules.New(u.c.env.Context(ctx), u.table, u.c.executor.budget)
	if err != nil {
		return err
	}
	c.versions, err = newColumnBuilders(u.c.w.Schema().Fields())
	if err != nil {
		return err
	}
	for value, at := range m.storedAt {
		if at == none {
			continue
		}
		c.latest[value], err = c.versions.appendRow(m.stored, int(at))
		if err != nil {
			return err
		}
	}
	rounds, err := c.rounds()
	if err != nil {
		return err
	}
	for _, round := range rounds {
		for piece := range slices.Chunk(round, upsertPieceRows) {
			if err := c.advance(ctx, piece); err != nil {
				return err
			}
		}
	}
	if err := c.writeLatest(ctx); err != nil {
		return err
	}
	return u.returned.flush(ctx, u.c.returnStored)
}

// rounds returns the incoming rows of each round.
func (c *upsertChains) rounds() (rounds [][]int32, _ error) {
	seen := make([]int, len(c.latest))
	for row, value := range c.m.valueOf {
		if c.m.isAffected(row) { // The row has been written already.
			return nil, errSetsOverlap
		}
		round := 0
		if value != none {
			round = seen[value]
			seen[value]++
		}
		if round == len(rounds) {
			rounds = append(rounds, nil)
		}
		rounds[round] = append(rounds[round], int32(row))
	}
	return rounds, nil
}

// advance adds the versions for some incoming rows with different keys.
func (c *upsertChains) advance(ctx context.Context, rows []int32) error {
	var fresh, conflicting, existing []int32
	for _, row := range rows {
		if value := c.m.valueOf[row]; value == none || c.latest[value] == none {
			fresh = append(fresh, row)
		} else {
			conflicting, existing = append(conflicting, row), append(existing, c.latest[value])
		}
	}
	if len(fresh) > 0 {
		if err := c.addVersions(ctx, gatherRows(c.tableColumns(c.incoming), fresh), fresh); err != nil {
			return err
		}
	}
	if len(conflicting) == 0 {
		return ctx.Err()
	}
	_, err := c.assign(ctx, gatherRows(c.versions.batch(), existing), gatherRows(c.incoming, conflicting), c.keptInChains, func(updated *columnar.Batch) error {
		return c.addVersions(ctx, updated, conflicting)
	})
	return err
}

// addVersions checks and keeps new versions. places has the incoming row of each position in the batch.
func (c *upsertChains) addVersions(ctx context.Context, rows *columnar.Batch, places []int32) error {
	if int64(c.versions.size()) > 2*c.maxBytes { // Fewer sets have fewer versions.
		return errSetsOverlap
	}
	c.noteReturned(rows, places)
	return c.rules.Apply(ctx, rows, func(checked *columnar.Batch) error {
		return batchutil.EachRow(checked, func(i int) error {
			version, err := c.versions.appendRow(checked, i)
			if value := c.m.valueOf[places[i]]; value == none {
				c.keyless = append(c.keyless, version)
			} else {
				c.latest[value] = version
			}
			c.markAffecting(c.m, int(places[i]))
			return err
		})
	})
}

// writeLatest writes the last version of each row that has changed.
func (c *upsertChains) writeLatest(ctx context.Context) error {
	var inserted, updated, replaced, unchanged []int32
	for value, version := range c.latest {
		switch at := c.m.storedAt[value]; {
		case at == none:
			inserted = append(inserted, version)
		case c.m.affected[value]:
			updated, replaced = append(updated, version), append(replaced, at)
		default:
			unchanged = append(unchanged, at)
		}
	}
	versions := c.versions.batch()
	for piece := range slices.Chunk(append(inserted, c.keyless...), upsertPieceRows) {
		if err := c.c.write(ctx, gatherRows(versions, piece), nil); err != nil {
			return err
		}
	}
	all := make([]int32, min(len(updated), upsertPieceRows))
	for i := range all {
		all[i] = int32(i)
	}
	for from := 0; from < len(updated); from += upsertPieceRows {
		to := min(from+upsertPieceRows, len(updated))
		if err := c.replace(ctx, gatherRows(c.m.stored, replaced[from:to]), gatherRows(versions, updated[from:to]), all[:to-from]); err != nil {
			return err
		}
	}
	return c.noteUnchanged(c.m.stored, unchanged)
}
