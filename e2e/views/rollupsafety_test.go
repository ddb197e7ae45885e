package views

import (
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
)

const createRollup = "CREATE MATERIALIZED VIEW r WITH (freeze_after = '1 second') AS "

func (s scripted) refused(code, statement string) {
	s.t.Helper()
	harness.Refused(s.t, s.Client, statement, code)
}

func (s scripted) reopening(days int) string {
	return "ALTER MATERIALIZED VIEW r SET (freeze_after = '1 second', discard_frozen_from = '" + s.value(fmt.Sprintf("SELECT (current_date - %d)::text", days)) + "')"
}

func TestRollupOverRowSecurity(t *testing.T) {
	t.Parallel()
	s := newScripted(t, startNode(t))
	s.do(`CREATE TABLE e (at timestamptz); CREATE TABLE other (day date); ALTER TABLE e ENABLE ROW LEVEL SECURITY;
		INSERT INTO e VALUES ('1990-01-01'), ('2020-01-01')`)
	s.do(createRollup + "WITH c AS MATERIALIZED (TABLE e) SELECT date_trunc('century', at), count(*) FROM c GROUP BY 1")
	s.do("ALTER TABLE e SET (ttl = '1 second')")
	harness.Until(t, s.Client, "SELECT year(at) FROM e", "2020")
	s.do("DROP MATERIALIZED VIEW r")
	s.refused("0A000", createRollup+"SELECT day, count(at) FROM other LEFT JOIN e ON at > day GROUP BY 1")
}

func TestRollupLeavesThePresentOpenInEachZone(t *testing.T) {
	t.Parallel()
	s := newScripted(t, startNode(t))
	for _, c := range []struct{ view, writer, ttl, rowTime string }{
		{"Asia/Tokyo", "UTC", "Asia/Tokyo", "at"},
		{"Asia/Tokyo", "America/Lima", "UTC", "at AT TIME ZONE 'America/Lima'"},
		{"UTC", "America/Lima", "America/Lima", "at"},
	} {
		s.do("SET TIME ZONE '%s'; CREATE TABLE e (at timestamp) WITH (ttl = '7 days', ttl_time_zone = '%s')", c.view, c.ttl)
		s.do("INSERT INTO e VALUES (NULL); "+createRollup+"SELECT date_trunc('hour', %s), count(*) AS n FROM e GROUP BY 1; DELETE FROM e", c.rowTime)
		s.do("INSERT INTO e SELECT now() AT TIME ZONE '%s' - i * interval '3 hours' FROM range(2) r(i); REFRESH MATERIALIZED VIEW r", c.writer)
		harness.ExpectRows(t, s.Client, "SELECT n FROM r", "1")
		s.do("DROP MATERIALIZED VIEW r; DROP TABLE e")
	}
}

func TestRollupRefusesUnknownRounding(t *testing.T) {
	t.Parallel()
	s := newScripted(t, startNode(t))
	s.do("SET TIME ZONE 'Asia/Tokyo'; CREATE TABLE e (s text, n bigint, doc jsonb)")
	for _, period := range []string{"to_date(left(s, 7), 'YYYY-MM')", "to_date(s, 'YYYY-MM')", "to_timestamp(s, 'YYYY-MM-DD HH24')", "to_timestamp(round(n, -3))"} {
		s.refused("0A000", createRollup+"SELECT "+period+" FROM e")
	}
	for _, period := range []string{"to_date(s, 'YYYY-MM-DD')", "to_timestamp(s, 'YYYY-MM-DD HH24:MI:SS')", "(doc->'a'->>'b')::timestamptz", "to_timestamp((doc->>'ms')::bigint / 1000.0)"} {
		s.do(createRollup+"SELECT %s FROM e; DROP MATERIALIZED VIEW r", period)
	}
}

func TestRollupOfAReaderDelaysNoExpiry(t *testing.T) {
	t.Parallel()
	const query = "SELECT date_trunc('century', at), count(*) AS n FROM e GROUP BY 1"
	s := newScripted(t, startNode(t))
	s.do(`CREATE TABLE e (at timestamptz); INSERT INTO e VALUES ('2020-01-01'); CREATE ROLE bob;
		GRANT ALL ON SCHEMA public TO bob; GRANT SELECT ON e TO bob; REVOKE pg_all_access FROM PUBLIC; SET ROLE bob`)
	s.refused("42501", createRollup+query)
	s.do("RESET ROLE; " + createRollup + query + "; ALTER MATERIALIZED VIEW r OWNER TO bob")
	s.refused("42501", "REFRESH MATERIALIZED VIEW r")
	s.do("ALTER TABLE e SET (ttl = '1 second')")
	harness.Until(t, s.Client, "SELECT count(*) FROM e", "0")
	s.do("ALTER TABLE e OWNER TO bob")
	s.refused("55000", "REFRESH MATERIALIZED VIEW r")
	s.refused("55000", "ALTER MATERIALIZED VIEW r SET (frozen_before = '2001-01-01')")
	harness.ExpectRows(t, s.Client, "SELECT n FROM r", "1")
}

func TestRollupReopensNoExpiredPeriod(t *testing.T) {
	t.Parallel()
	const query = "SELECT day, count(*) AS n FROM e GROUP BY 1"
	s := newScripted(t, startNode(t))
	s.do("CREATE TABLE e (day date, created date); INSERT INTO e VALUES (current_date - 50), (current_date - 30), (current_date)")
	s.do(createRollup + query + "; CREATE MATERIALIZED VIEW ordinary AS " + query)
	s.do("ALTER TABLE e SET (ttl = '7 days', ttl_column = 'day')")
	harness.Until(t, s.Client, "SELECT count(*) FROM e", "1")
	s.refused("55000", "ALTER MATERIALIZED VIEW ordinary SET (freeze_after = '1 day', frozen_before = '2020-01-01')")
	s.do("ALTER TABLE e SET (ttl = '90 days')")
	s.refused("55000", s.reopening(60))
	s.do("ALTER TABLE e SET (ttl_column = 'created')")
	s.refused("55000", s.reopening(3))
	s.do("ALTER TABLE e RESET (ttl)")
	s.refused("55000", s.reopening(40))
	s.do("INSERT INTO e VALUES (current_date - 30), (current_date - 30)")
	s.refused("55000", s.reopening(40))
	s.do("INSERT INTO e VALUES (current_date - 50)")
	s.do("BEGIN; %s; COMMIT; REFRESH MATERIALIZED VIEW r", s.reopening(40))
	harness.ExpectRows(t, s.Client, "SELECT n FROM r ORDER BY day", "1", "2", "1")
	s.do("ALTER MATERIALIZED VIEW ordinary SET (freeze_after = '1 day', frozen_before = '2020-01-01')")
}

func TestRollupRefusesIndirectChanges(t *testing.T) {
	t.Parallel()
	s := newScripted(t, startNode(t))
	s.do(`CREATE TABLE e (day date, n bigint); INSERT INTO e VALUES ('2020-01-01', 9007199254740993);
		CREATE TABLE seen (day date, n bigint) WITH (ttl = '7 days'); CREATE MATERIALIZED VIEW known AS SELECT n FROM seen`)
	s.refused("0A000", createRollup+"SELECT day FROM e JOIN known USING (n)")
	s.do(createRollup + "TABLE e")
	s.refused("2BP01", "ALTER TABLE e ALTER n TYPE double precision")
	s.do("ALTER TABLE e ALTER n TYPE numeric; REFRESH MATERIALIZED VIEW r")
	harness.ExpectRows(t, s.Client, "SELECT n::bigint FROM r", "9007199254740993")
}

func TestRollupKeepsPeriodsWithGaps(t *testing.T) {
	t.Parallel()
	s := newScripted(t, startNode(t))
	s.do("CREATE TABLE e (day date, k int); INSERT INTO e VALUES ('2020-01-01', 1), ('2020-01-02', 1), ('2020-01-02', 2)")
	s.do(createRollup + "SELECT day, count(*) AS n FROM e GROUP BY 1; DELETE FROM e WHERE k = 2")
	for _, first := range []string{"", "RESET (freeze_after, frozen_before), "} {
		s.refused("55000", "ALTER MATERIALIZED VIEW r "+first+"SET (freeze_after = '1 day', frozen_before = '2020-01-02')")
	}
	s.refused("42809", "RESTORE TABLE r AS OF SYSTEM TIME '-1ms'")
	s.do("REFRESH MATERIALIZED VIEW r")
	harness.ExpectRows(t, s.Client, "SELECT n FROM r ORDER BY day", "1", "2")
}

func TestRollupRoundsNoNestedNumber(t *testing.T) {
	t.Parallel()
	s := newScripted(t, startNode(t))
	for _, nested := range []string{"ARRAY[n]", "struct_pack(a := 1, b := n)", "ARRAY[struct_pack(a := ARRAY[n])]"} {
		s.do("CREATE TABLE e (day date, n int); INSERT INTO e VALUES ('2020-01-01', 7)")
		s.do(createRollup+"SELECT day, %s AS x FROM e", nested)
		s.do("ALTER TABLE e ALTER n TYPE bigint; REFRESH MATERIALIZED VIEW r")
		s.refused("2BP01", "ALTER TABLE e ALTER n TYPE double precision")
		s.do("DROP MATERIALIZED VIEW r; DROP TABLE e")
	}
}

// createStrangers gives bob a table, and lets him read one of alice.
const createStrangers = `CREATE ROLE alice; CREATE ROLE bob; CREATE SCHEMA hers AUTHORIZATION alice; GRANT ALL ON SCHEMA public, hers TO bob;
	CREATE TABLE e AS SELECT date '2020-01-01' AS day, 1 AS k; CREATE TABLE hers.kinds AS TABLE e; GRANT SELECT ON hers.kinds TO bob;
	ALTER TABLE e OWNER TO bob; ALTER TABLE hers.kinds OWNER TO alice; REVOKE pg_all_access FROM PUBLIC`

func TestRollupOfAReaderBlocksNoDrop(t *testing.T) {
	t.Parallel()
	s := newScripted(t, startNode(t))
	s.do(createStrangers)
	for _, c := range []struct{ lookup, drop string }{
		{"k FROM hers.kinds", "ALTER TABLE hers.kinds DROP k"},
		{"day(day) FROM hers.kinds", "DROP TABLE hers.kinds"},
	} {
		s.do("SET ROLE bob; "+createRollup+"SELECT day FROM e WHERE k IN (SELECT %s)", c.lookup)
		s.refused("2BP01", "DROP TABLE e CASCADE")
		s.do("SET ROLE alice; %s CASCADE; RESET ROLE", c.drop)
		s.refused("42P01", "TABLE r")
	}
	s.do("CREATE SCHEMA raw; ALTER TABLE e SET SCHEMA raw; " + createRollup + "TABLE raw.e")
	s.refused("2BP01", "DROP SCHEMA raw CASCADE")
	s.refused("2BP01", "DROP TABLE raw.e CASCADE")
}

func TestRollupFollowsAWidenedPeriod(t *testing.T) {
	t.Parallel()
	s := newScripted(t, startNode(t))
	s.do("CREATE TABLE e (at date); INSERT INTO e VALUES ('2020-01-01'), (current_date)")
	s.do(createRollup + "SELECT at, count(*) AS n FROM e GROUP BY 1; DELETE FROM e WHERE year(at) = 2020")
	s.do("ALTER TABLE e ALTER at TYPE timestamp; INSERT INTO e VALUES (now()); REFRESH MATERIALIZED VIEW r; REFRESH MATERIALIZED VIEW r")
	harness.ExpectRows(t, s.Client, "SELECT sum(n) FROM r", "3")
}

func TestRollupCountsAMovedRowAsLate(t *testing.T) {
	t.Parallel()
	s := newScripted(t, startCluster(t))
	s.do("CREATE TABLE e (day date, id int PRIMARY KEY) WITH (tablets = 3); INSERT INTO e SELECT '2020-01-01', i FROM range(4) r(i)")
	s.do(createRollup + "TABLE e")
	s.do("DELETE FROM e WHERE id = 0; UPDATE e SET day = current_date + 1 WHERE id = 1; INSERT INTO e VALUES (current_date + 1, 9)")
	s.do("REFRESH MATERIALIZED VIEW r")
	harness.ExpectRows(t, s.Client, "SELECT late_rows, late_rows_exact FROM skein.materialized_views", "1,true")
}

func TestRollupByEpochBuckets(t *testing.T) {
	t.Parallel()
	s := newScripted(t, startNode(t))
	s.do("CREATE TABLE e (at timestamptz, ended timestamptz); INSERT INTO e VALUES (now())")
	for _, rules := range []string{"skein", "postgresql"} {
		s.do("SET numeric_rules = %s", rules)
		for _, seconds := range []string{"extract(epoch FROM at)", "date_part('epoch', coalesce(ended, at))", "extract(epoch FROM at)::numeric"} {
			s.do(createRollup+"SELECT to_timestamp(floor(%s / 300) * 300), count(*) FROM e GROUP BY 1", seconds)
			harness.ExpectRows(t, s.Client, "SELECT frozen_before = date_bin('5 minutes', as_of - freeze_after, '2000-01-01') FROM skein.materialized_views", "true")
			s.do("DROP MATERIALIZED VIEW r")
		}
	}
	for _, period := range []string{"to_timestamp(extract(epoch FROM at) * -1)", "to_timestamp(extract(hour FROM at))", "coalesce(at, date_trunc('month', ended))", "coalesce(at, '2000-01-01')"} {
		s.refused("0A000", createRollup+"SELECT "+period+" FROM e")
	}
}

func TestRollupWaitsOnlyForTheOffsetsOfAWriter(t *testing.T) {
	t.Parallel()
	const frozen = "SELECT frozen_before::date::text FROM skein.materialized_views"
	s := newScripted(t, startNode(t))
	s.do(createStrangers + "; CREATE TABLE skein_offsets_e (current_as_of timestamptz); " + createRollup + "TABLE e")
	s.do("INSERT INTO skein_offsets_e VALUES ('2021-01-05 12:00Z'), (NULL); REFRESH MATERIALIZED VIEW r")
	harness.ExpectRows(t, s.Client, frozen+" WHERE frozen_before IS NOT NULL")
	s.do("UPDATE skein_offsets_e SET current_as_of = coalesce(current_as_of, now()); REFRESH MATERIALIZED VIEW r")
	harness.ExpectRows(t, s.Client, frozen, "2021-01-05")
	s.do("ALTER TABLE skein_offsets_e OWNER TO alice; REFRESH MATERIALIZED VIEW r")
	harness.ExpectRows(t, s.Client, frozen+" WHERE frozen_before < '2022-01-01'")
}

func TestRollupIgnoresOffsetsOfOtherRows(t *testing.T) {
	t.Parallel()
	const frozen = "SELECT frozen_before::date::text FROM skein.materialized_views"
	const origin = "(SELECT origin::decimal(38,0) FROM skein.tables WHERE table_name = '%s')"
	// The difference of the origins wraps around, as in the consumer.
	const bind = "UPDATE skein_offsets_e SET binding = (" + origin + " - " + origin +
		" + 27670116110564327424) %% 18446744073709551616 - 9223372036854775808 WHERE topic = 'new'"
	s := newScripted(t, startNode(t))
	s.do("CREATE TABLE e AS SELECT date '2020-01-01' AS day; CREATE TABLE skein_offsets_e (topic text, current_as_of timestamptz, binding bigint)")
	s.do("INSERT INTO skein_offsets_e VALUES ('new', '2021-01-05 12:00Z', 0), ('retired', 'infinity', 0)")
	s.do(bind, "e", "skein_offsets_e")
	s.do(createRollup + "TABLE e")
	harness.ExpectRows(t, s.Client, frozen, "2021-01-05")

	before := s.value("SELECT now()::text")
	s.do("INSERT INTO e VALUES ('2021-01-07'); UPDATE skein_offsets_e SET current_as_of = '2021-01-09 12:00Z' WHERE topic = 'new'")
	s.do("RESTORE TABLE e AS OF SYSTEM TIME '%s'", before)
	s.do("REFRESH MATERIALIZED VIEW r")
	harness.ExpectRows(t, s.Client, frozen, "2021-01-05")

	s.do(bind, "e", "skein_offsets_e")
	s.do("REFRESH MATERIALIZED VIEW r")
	harness.ExpectRows(t, s.Client, frozen, "2021-01-09")
}
