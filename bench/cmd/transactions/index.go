package main

import (
	"context"
	"fmt"
	"time"
)

const (
	indexedRows = 10_000_000
	indexTarget = 1.0 / 3 // to lookups by primary key
	// scatter spreads the indexed values over all segments, so that no zone map helps.
	scatter = 7_368_787
	// indexBuild is the time left to the background for compacting and indexing.
	indexBuild = 12 * time.Second
)

// compareIndex measures lookups by a unique index against lookups by primary key.
func compareIndex(ctx context.Context, o *options, s *server) error {
	for _, statement := range []string{
		"CREATE TABLE people (k BIGINT PRIMARY KEY, code BIGINT, v BIGINT)",
		fmt.Sprintf("INSERT INTO people SELECT k, k::BIGINT * %d %% %d, k %% 1000 FROM generate_series(0, %d) AS s (k)", scatter, indexedRows, indexedRows-1),
		"CREATE UNIQUE INDEX ON people (code)",
	} {
		if err := s.clients[0].Exec(ctx, statement); err != nil {
			return fmt.Errorf("%s: %w", statement, err)
		}
	}
	select {
	case <-time.After(indexBuild):
	case <-ctx.Done():
		return ctx.Err()
	}
	by := func(column string) side {
		return side{s, 1, func(ctx context.Context, c *client) error {
			n, _, err := c.Drain(ctx, fmt.Sprintf("SELECT v FROM people WHERE %s = %d", column, c.random.IntN(indexedRows)))
			if err == nil && n != 1 {
				err = fmt.Errorf("a lookup by %s returned %d rows", column, n)
			}
			return err
		}}
	}
	return comparison{"lookups by index / by key", by("code"), by("k"), indexTarget}.run(ctx, o)
}
