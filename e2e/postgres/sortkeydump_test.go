package postgres

import (
	"testing"

	"skein/e2e/internal/harness"
)

func TestDumpKeepsSortKeys(t *testing.T) {
	t.Parallel()
	required(t, "E2E_PG_BIN")
	source, target := withRoles(t, start(t)), withRoles(t, start(t))
	source.restore(t, `CREATE TABLE a (id int PRIMARY KEY, "it's, \ ""x""" text, "order" int) WITH (sort_key = '"it''s, \ ""x""" desc, order');
CREATE TABLE b WITH (sort_key = 'name') AS SELECT 'x' AS name;
CREATE MATERIALIZED VIEW c WITH (sort_key = 'name DESC') AS TABLE b;`)
	target.restore(t, source.dump(t))
	harness.NoError(t, harness.ContainsAll(target.dump(t), `sort_key='"it''s, \ ""x""" DESC, "order"'`, "sort_key=name", "sort_key='name DESC'"))
}
