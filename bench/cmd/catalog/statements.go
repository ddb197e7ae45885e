package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// growthTarget bounds the cost of a statement in the large catalog, relative to the small one.
const growthTarget = 1.5

// repeated returns n copies of some statements, in which # is the number of the copy.
func repeated(n int, statements ...string) (all []string) {
	for i := range n {
		for _, sql := range statements {
			all = append(all, strings.ReplaceAll(sql, "#", strconv.Itoa(i)))
		}
	}
	return all
}

// inScratch times statements in a new schema that has the table scratch.model, and drops it afterwards.
func (s *server) inScratch(ctx context.Context, operations int, statements []string) (cost, error) {
	const drop = "DROP SCHEMA IF EXISTS scratch CASCADE"
	if err := s.execute(ctx, drop, "CREATE SCHEMA scratch", "CREATE TABLE scratch.model"+columns); err != nil {
		return cost{}, err
	}
	c, err := s.timed(operations, func() error { return s.execute(ctx, statements...) })
	if err != nil {
		return c, err
	}
	return c, s.execute(ctx, drop)
}

func (r *run) compareStatements(ctx context.Context, what string, n int, statements ...string) error {
	return r.compare(what, r.small, growthTarget, r.turns, func(s *server) (cost, error) { return s.inScratch(ctx, n, repeated(n, statements...)) })
}

func (r *run) creates(ctx context.Context) error {
	return r.compareStatements(ctx, "CREATE TABLE", 30, "CREATE TABLE scratch.t#"+columns)
}

// swaps rebuilds a table as dbt's adapter for PostgreSQL does.
func (r *run) swaps(ctx context.Context) error {
	return r.compareStatements(ctx, "swap", 10, "BEGIN", "CREATE TABLE scratch.model__dbt_tmp AS SELECT * FROM "+probed,
		"ALTER TABLE scratch.model RENAME TO model__dbt_backup", "ALTER TABLE scratch.model__dbt_tmp RENAME TO model", "COMMIT",
		"DROP TABLE IF EXISTS scratch.model__dbt_backup CASCADE")
}

func (r *run) points(ctx context.Context) error {
	return r.compareStatements(ctx, "insert and read a row", 300,
		"INSERT INTO scratch.model (id, customer, name) VALUES (#, 1, 'one')", "SELECT * FROM scratch.model WHERE id = #")
}

// transactions compares the cost per definition in a long transaction with that in one of a quarter of the length.
func (r *run) transactions(ctx context.Context) (err error) {
	var costs [2]cost
	for i, n := range []int{r.definitions / 4, r.definitions} {
		definitions := repeated(n, "CREATE TABLE scratch.t#"+columns, "CREATE INDEX ON scratch.t# (name)", "CREATE VIEW scratch.v# AS SELECT id, name FROM scratch.t#")[:n]
		if costs[i], err = r.large.inScratch(ctx, n, slices.Concat([]string{"BEGIN"}, definitions, []string{"COMMIT"})); err != nil {
			return err
		}
	}
	report(fmt.Sprintf("one of %d definitions", r.definitions), fmt.Sprint("one of ", r.definitions/4), growthTarget, costs[1], costs[0])
	return nil
}
