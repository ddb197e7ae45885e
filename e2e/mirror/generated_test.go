package mirror

import (
	"fmt"
	"testing"
)

func TestGeneratedColumns(t *testing.T) {
	const tax = "CREATE OR REPLACE FUNCTION tax(int) RETURNS int LANGUAGE sql IMMUTABLE RETURN $1 * "
	for name, c := range map[string]struct {
		version                       int
		setup, columns, value, change string
	}{
		"search path": {0, "CREATE EXTENSION citext", "v citext, g bool GENERATED ALWAYS AS (CASE v WHEN 'paid' THEN true ELSE false END) STORED", "'PAID'", "SELECT 1"},
		"time zone": {0, "CREATE FUNCTION day_of(timestamptz) RETURNS date LANGUAGE sql IMMUTABLE AS 'SELECT $1::date'",
			"v timestamptz, g date GENERATED ALWAYS AS (day_of(v)) STORED", "'2024-01-01 03:00+09'", "SET timezone = 'Asia/Tokyo'"},
		"replaced function":  {0, tax + "19", "v int, g int GENERATED ALWAYS AS (tax(v)) STORED", "100", tax + "21"},
		"dropped expression": {0, "SELECT 1", "v int, g int GENERATED ALWAYS AS (v * 2) STORED", "5", "ALTER TABLE t ALTER g DROP EXPRESSION"},
		"new expression":     {17, "SELECT 1", "v int, g int GENERATED ALWAYS AS (v * 2) STORED", "5", "ALTER TABLE t ALTER g SET EXPRESSION AS (v * 3)"},
		"virtual":            {18, "SELECT 1", "v int, g int GENERATED ALWAYS AS (v + n) VIRTUAL", "5", "SELECT 1"},
	} {
		for kind, identity := range map[string]string{"keyed": "ADD PRIMARY KEY (id)", "keyless": "REPLICA IDENTITY FULL"} {
			if name == "virtual" && kind == "keyless" {
				continue // PostgreSQL rejects the updates of such a table once it is published.
			}
			t.Run(name+"/"+kind, func(t *testing.T) {
				needVersion(t, c.version)
				insert := func(id int) string { return fmt.Sprintf("INSERT INTO t VALUES (%d, 0, %s)", id, c.value) }
				p := startPair(t, c.setup, "CREATE TABLE t (id int, n int, "+c.columns+"); ALTER TABLE t "+identity, insert(1), insert(2))
				m := p.follow("--tables", "t")
				p.sql(c.change, insert(3), "UPDATE t SET n = 1")
				p.same("t")
				m.Stop()
				p.sql(insert(4), insert(5), "UPDATE t SET id = -id WHERE id IN (1, 4)", "DELETE FROM t WHERE id IN (2, 5)")
				p.follow("--tables", "t")
				p.same("t")
			})
		}
	}
}

func TestGeneratedColumnOfAPartition(t *testing.T) {
	needVersion(t, 16)
	p := startPair(t, `CREATE TABLE t (id int PRIMARY KEY, v int, g int GENERATED ALWAYS AS (v * 2) STORED) PARTITION BY RANGE (id);
		CREATE TABLE t0 PARTITION OF t FOR VALUES FROM (0) TO (10); CREATE TABLE t1 PARTITION OF t (g GENERATED ALWAYS AS (v * 3) STORED) DEFAULT`)
	p.follow("--tables", "t")
	p.sql("INSERT INTO t VALUES (1, 10), (2, 10), (11, 10)", "UPDATE t SET id = 12 WHERE id = 2")
	p.same("t")
}

func TestVirtualColumnWithoutAKeyKeepsUpdatesWorking(t *testing.T) {
	needVersion(t, 18)
	p := startPair(t, otherTable, "CREATE TABLE t (n int, g int GENERATED ALWAYS AS (n * 2) VIRTUAL); ALTER TABLE t REPLICA IDENTITY FULL; INSERT INTO t VALUES (1)")
	p.follow("--tables", "public.*")
	p.sql("UPDATE t SET n = 2")
	p.awaitState("t", "skipped")
}
