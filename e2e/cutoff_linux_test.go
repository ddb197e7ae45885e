package e2e

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// A gateway and two of five workers lose the meta group, but keep a majority of each tablet. The other
// side then takes each table's name away, in one way each.
func TestCutOffGatewayAcknowledgesNoWrite(t *testing.T) {
	testtier.LongSequential(t)
	t.Parallel()
	f := newChaosFleet(t, 5)
	f.AwaitAll()
	near, far := harness.Dial(t, f.Flights[0]), harness.Dial(t, f.Flights[1])
	harness.Until(t, near, "SELECT count(*), count(*) FILTER (WHERE meta_role IN ('leader', 'voter')) >= 3 FROM skein.nodes WHERE reachable", "5,true")
	harness.MustExec(t, near, "CALL skein.set_setting('rebalance', 'false')")
	ask := func(query string) []string {
		rows, err := harness.Query(harness.Context(t), near, query)
		harness.NoError(t, err)
		return rows
	}
	away := ask("SELECT node_id FROM skein.nodes ORDER BY meta_role IN ('leader', 'voter'), meta_role = 'leader', node_id LIMIT 2")

	tables := []struct {
		name     string
		replicas int
		change   string
		rows     string // afterwards
	}{
		{"replaced", 1, "CREATE OR REPLACE TABLE replaced WITH (replicas = 1) AS SELECT 7::BIGINT AS id", "7"},
		{"swapped", 3, "ALTER TABLE swapped RENAME TO former; ALTER TABLE fresh RENAME TO swapped", "7"}, // A transaction would have to fence the tablet.
		{"undropped", 3, "DROP TABLE undropped", "1"},
	}
	harness.MustExec(t, near, "CREATE TABLE fresh AS SELECT 7::BIGINT AS id")
	for _, table := range tables {
		harness.MustExec(t, near, fmt.Sprintf("CREATE TABLE %s (id BIGINT PRIMARY KEY) WITH (tablets = 1, replicas = %d)", table.name, table.replicas))
		harness.MustExec(t, far, "INSERT INTO "+table.name+" VALUES (1)")
		tablet := tabletsOf(t, near, table.name)[0]
		for _, to := range away[:min(table.replicas, 2)] {
			holders := ask("SELECT node_id FROM skein.replicas WHERE tablet_id = " + tablet)
			if !slices.Contains(holders, to) {
				from := holders[slices.IndexFunc(holders, func(node string) bool { return table.replicas == 1 || !slices.Contains(away, node) })]
				harness.MustExec(t, near, fmt.Sprintf("CALL skein.move_replica(%s, %s, %s)", tablet, from, to))
			}
		}
	}
	open := harness.Dial(t, f.Flights[1])
	harness.MustExec(t, open, "BEGIN; INSERT INTO swapped VALUES (2)")

	links := func(change func(from, to string)) {
		inside, outside := []string{gatewayName(1)}, []string{gatewayName(0)}
		for i := range f.Workers {
			if slices.Contains(away, strconv.Itoa(i+1)) {
				inside = append(inside, workerName(i))
			} else {
				outside = append(outside, workerName(i))
			}
		}
		for _, a := range inside {
			for _, b := range outside {
				change(a, b)
				change(b, a)
			}
		}
	}
	links(f.links.Cut)
	harness.Until(t, near, "SELECT count(*) FROM skein.nodes WHERE reachable", "3")
	for _, table := range tables {
		harness.Eventually(t, table.change, func(ctx context.Context) error { // A new table may be placed on a lost worker at first.
			_, err := near.Exec(ctx, table.change)
			return err
		})
	}

	var all sync.WaitGroup
	refuse := func(what string, write func() (int64, error)) {
		all.Go(func() {
			_, err := write()
			if err := harness.ContainsAll(fmt.Sprint(err), "08006", "no quorum of the meta group", "Nothing was stored"); err != nil {
				t.Errorf("%s: %v", what, err)
			}
		})
	}
	for _, table := range tables {
		harness.Until(t, far, "SELECT id FROM "+table.name, "1")
		result, err := far.Run(harness.Context(t), "SELECT id FROM "+table.name)
		harness.NoError(t, err)
		harness.NoError(t, harness.ContainsAll(strings.Join(result.Notices(), "\n"), "no quorum of the meta group"))
	}
	refuse("COMMIT", func() (int64, error) { return open.Exec(harness.Context(t), "COMMIT") })
	for _, table := range tables {
		for _, statement := range []string{
			"INSERT INTO %s VALUES (3)", "INSERT INTO %s SELECT n FROM generate_series(10, 20) n", "UPDATE %s SET id = 4", "TRUNCATE %s",
			"DELETE FROM %s WHERE id = 7", // It finds no row in the retired table.
			"MERGE INTO %s USING (SELECT 5 AS n) s ON id = n WHEN NOT MATCHED THEN INSERT VALUES (n)",
		} {
			own, text := harness.Dial(t, f.Flights[1]), fmt.Sprintf(statement, table.name)
			refuse(text, func() (int64, error) { return own.Exec(harness.Context(t), text) })
		}
		refuse("an ingest into "+table.name, func() (int64, error) {
			return far.IngestWithOptions(harness.Context(t), client.Table{Name: table.name}, client.Append, nil, idRow(6))
		})
	}
	all.Wait()

	links(f.links.Mend)
	harness.Until(t, near, "SELECT count(*) FROM skein.nodes WHERE reachable", "5")
	harness.MustExec(t, near, "UNDROP TABLE undropped")
	harness.Until(t, near, "SELECT id FROM former", "1")
	for _, table := range tables {
		harness.Until(t, far, "SELECT id FROM "+table.name, table.rows)
		harness.MustExec(t, far, "INSERT INTO "+table.name+" VALUES (8)")
		harness.ExpectRows(t, near, "SELECT id FROM "+table.name+" ORDER BY id", table.rows, "8")
	}
	result, err := far.Run(harness.Context(t), "SELECT 1")
	if harness.NoError(t, err); result.Notices() != nil {
		t.Errorf("with a quorum, a query has the notices %q", result.Notices())
	}
}
