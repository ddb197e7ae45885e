package main

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// schemaTables is the size of a schema, and of the small catalog.
	schemaTables = 100
	tableColumns = 12
	columns      = `(id bigint PRIMARY KEY, customer bigint NOT NULL, name text NOT NULL, email varchar(200), status text DEFAULT 'new',
		quantity integer, price numeric(12,2), ratio double precision, active boolean, born date, created timestamptz, note text)`
	// probed is the table that is read and described.
	probed = "s0.t50"
	// creators is enough sessions to hide the wait for other gateways that follows each definition in a cluster.
	creators = 32
)

func insertRow(table string) string {
	return "INSERT INTO " + table + " (id, customer, name) VALUES (1, 1, 'one') ON CONFLICT DO NOTHING"
}

// populate creates the tables, unless an earlier run has finished that.
func (s *server) populate(ctx context.Context, tables int, fill bool) error {
	if s.execute(ctx, "SELECT * FROM populated") == nil {
		return nil
	}
	began := time.Now()
	group, creating := errgroup.WithContext(ctx)
	group.SetLimit(creators)
	const batch = schemaTables / 5
	for first := 0; first < tables && creating.Err() == nil; first += batch {
		schema := fmt.Sprint("s", first/schemaTables)
		if first%schemaTables == 0 {
			if err := s.execute(creating, "CREATE SCHEMA IF NOT EXISTS "+schema); err != nil {
				group.Go(func() error { return err })
				break
			}
		}
		var statements []string
		for i := first; i < min(first+batch, tables); i++ {
			table := fmt.Sprintf("%s.t%d", schema, i%schemaTables)
			if statements = append(statements, "CREATE TABLE IF NOT EXISTS "+table+columns); fill {
				statements = append(statements, insertRow(table))
			}
		}
		group.Go(func() error { return s.execute(creating, statements...) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	fmt.Printf("%s: created in %.1f s\n", s.name, time.Since(began).Seconds())
	return s.execute(ctx, insertRow(probed), "CREATE VIEW populated AS SELECT 1 AS one")
}
