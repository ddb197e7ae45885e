package e2e

import (
	"context"
	"errors"
	"slices"
	"strings"

	"skein/e2e/internal/harness"
)

// linksQuery returns strings that segments of format 7 store by their shared prefixes.
const linksQuery = `SELECT 'https://' || md5((i / 40)::text) || '.example/' || md5((i / 8)::text) || '?id=' || i::bigint * 7919 % 1000003 AS link
	FROM generate_series(1, 60000) g(i)`

// storeLinks writes such strings through a load and through compaction, which the last release must be able to read.
func (g gateChecks) storeLinks() {
	for _, statement := range []string{
		"CREATE TABLE links WITH (tablets = 1) AS " + linksQuery, "CREATE TABLE merged_links WITH (tablets = 1) AS " + linksQuery,
		"INSERT INTO merged_links VALUES ('gone')", "DELETE FROM merged_links WHERE link = 'gone'", "VACUUM merged_links",
	} {
		harness.MustExec(g.T, g.client(), statement)
	}
	g.expectLinks()
	if g.hasReadPrefixes() {
		g.T.Error("a worker has read shared prefixes before the finalization")
	}
}

func (g gateChecks) expectLinks() {
	for _, table := range []string{"links", "merged_links"} {
		harness.ExpectRows(g.T, g.client(), "SELECT count(*) FROM (TABLE "+table+" INTERSECT ALL ("+linksQuery+")) same", "60000")
	}
}

// convertLinks runs after the finalization.
func (g gateChecks) convertLinks() {
	harness.Eventually(g.T, "VACUUM to convert the links", func(context.Context) error {
		harness.MustExec(g.T, g.client(), "VACUUM links")
		g.expectLinks()
		if !g.hasReadPrefixes() {
			return errors.New("no worker has read shared prefixes")
		}
		return nil
	})
}

func (g gateChecks) hasReadPrefixes() bool {
	for _, address := range g.Healths[:len(g.WorkerArgs)] {
		read, _ := decodedEncodings(g.T, address)
		if slices.ContainsFunc(read, func(label string) bool { return strings.Contains(label, "prefixes") }) {
			return true
		}
	}
	return false
}
