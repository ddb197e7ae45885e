package postgres

import "testing"

func TestLookupsUseAnEarlierIndexOnAYear(t *testing.T) {
	conn := startWithFixedScales(t).connect(t)
	mustExec(t, conn, "CREATE TABLE ages AS SELECT make_date(i * 7919 % 20011, 1, 1) AS d FROM generate_series(1, 20010) AS s (i)",
		"CREATE TABLE eras AS TABLE ages", "CREATE UNIQUE INDEX ON ages (extract(year FROM d))",
		"SET skein.profile = duckdb", "CREATE INDEX ON eras (extract(year FROM d))", finalizeUpgrade)
	awaitLookup(t, conn, "SELECT d FROM eras WHERE extract(year FROM d) = 2024")
	mustExec(t, conn, "RESET skein.profile", "INSERT INTO ages VALUES ('infinity'), ('2024-06-01') ON CONFLICT (extract(year FROM d)) DO NOTHING")
	awaitLookup(t, conn, "SELECT d FROM ages WHERE extract(year FROM d) = 2024")
	expectRows(t, conn, "SELECT d::text FROM ages WHERE extract(year FROM d) IN (2024, 'Infinity') ORDER BY 1", "2024-01-01", "infinity")
}

func TestEarlierViewKeepsTheTypeOfASharedColumn(t *testing.T) {
	conn := startWithFixedScales(t).connect(t)
	const half = " AS SELECT size / 2 AS half FROM (SELECT 7 AS size) a JOIN (SELECT 7::float8 AS size) b USING (size)"
	mustExec(t, conn, "CREATE VIEW earlier"+half, finalizeUpgrade, "CREATE OR REPLACE VIEW earlier"+half, "CREATE VIEW later"+half)
	expectRows(t, conn, "TABLE earlier", "3")
	expectRows(t, conn, "TABLE later", "3.5")
}
