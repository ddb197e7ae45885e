package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// schemaChanges are DDL statements, each with a query and the rows or the SQLSTATE that
// the query must give after it. A round number replaces the # sign.
var schemaChanges = []struct{ change, query, want string }{
	{"CREATE TABLE ddl# (a INT) WITH (replicas = 3)", "SELECT count(*) FROM ddl#", "0"},
	{"INSERT INTO ddl# VALUES (1)", "SELECT * FROM ddl#", "1"},
	{"ALTER TABLE ddl# ADD COLUMN b INT DEFAULT 2", "SELECT * FROM ddl#", "1,2"},
	{"ALTER TABLE ddl# RENAME COLUMN a TO c", "SELECT a FROM ddl#", "42703"},
	{"ALTER TABLE ddl# DROP COLUMN c", "SELECT * FROM ddl#", "2"},
	{"CREATE VIEW view# AS SELECT b + 1 AS v FROM ddl#", "SELECT * FROM view#", "3"},
	{"CREATE OR REPLACE VIEW view# AS SELECT b + 2 AS v FROM ddl#", "SELECT * FROM view#", "4"},
	{"DROP VIEW view#", "SELECT * FROM view#", "42P01"},
	{"ALTER TABLE ddl# RENAME TO renamed#", "SELECT * FROM ddl#", "42P01"},
	{"TRUNCATE renamed#", "SELECT count(*) FROM renamed#", "0"},
	{"DROP TABLE renamed#", "SELECT count(*) FROM renamed#", "42P01"},
}

// changeSchemas runs one round of schemaChanges through one gateway, and each query at
// once through the other. A change that fails ends the round, and a query that gets no
// answer is skipped. It returns the number of correct answers, and an error for a wrong one.
func changeSchemas(ctx context.Context, round int, gateways []*client.Client) (correct int, err error) {
	run := func(c *client.Client, statement string) ([]string, error) {
		ctx, cancel := context.WithTimeout(ctx, chaosTimeout)
		defer cancel()
		return harness.Query(ctx, c, strings.ReplaceAll(statement, "#", fmt.Sprint(round)))
	}
	writer, reader := gateways[round%2], gateways[1-round%2]
	for _, step := range schemaChanges {
		if _, err := run(writer, step.change); err != nil {
			// A table that stays behind is harmless, but many would slow a long run.
			_, _ = run(reader, "DROP TABLE IF EXISTS ddl#, renamed# CASCADE")
			break
		}
		got, err := run(reader, step.query)
		if err != nil {
			if !strings.HasPrefix(harness.SQLState(err), "42") {
				continue
			}
			got = []string{harness.SQLState(err)}
		}
		if !slices.Equal(got, []string{step.want}) {
			return correct, fmt.Errorf("round %d: after %s, the other gateway answers %s with %q, want %q", round, step.change, step.query, got, step.want)
		}
		correct++
	}
	return correct, nil
}

// keepChangingSchemas runs rounds of changeSchemas until ctx ends or an answer is wrong.
func keepChangingSchemas(ctx context.Context, gateways []*client.Client) (correct int, err error) {
	for round := 0; ctx.Err() == nil && err == nil; round++ {
		var n int
		n, err = changeSchemas(ctx, round, gateways)
		correct += n
		pauseFor(ctx, 200*time.Millisecond)
	}
	return correct, err
}
