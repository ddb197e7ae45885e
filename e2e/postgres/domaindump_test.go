package postgres

import (
	"os"
	"testing"

	"skein/e2e/internal/harness"
)

func TestDumpKeepsDomainsAndExtensions(t *testing.T) {
	t.Parallel()
	required(t, "E2E_PG_BIN")
	script, err := os.ReadFile("../testdata/domains.sql")
	harness.NoError(t, err)
	source, postgres, back := withRoles(t, start(t)), withRoles(t, startPostgreSQL(t)), withRoles(t, start(t))
	source.restore(t, string(script))
	postgres.restore(t, source.dump(t))
	back.restore(t, postgres.dump(t, "--no-owner"))
	for _, s := range []*server{source, postgres, back} {
		got := s.run(t, `\dD+
\dx
\d t
SELECT * FROM v;
SELECT 'twice(twos)'::regprocedure;
SELECT domain_name, udt_name, domain_default FROM information_schema.domains WHERE domain_schema = 'ext';`, pgProgram(t, "psql"), "-X", "-A", "-t", "-v", "ON_ERROR_STOP=1")
		harness.NoError(t, harness.ContainsAll(got, "public|code|character varying(3)|||'a'::character varying|CHECK", "CHECK (VALUE <> 6) NOT VALID", "|short",
			"|ext|keys", `n|ext."Small"|`, "at|time(3) without time zone|", "other|uuid|||uuid_generate_v1()", "ok|8|a|01:02:03.457|2", "twice(twos)", "Small|twos|2"))
	}
}

func TestDumpKeepsCollationsAndPrecisions(t *testing.T) {
	t.Parallel()
	required(t, "E2E_PG_BIN")
	source, postgres := withRoles(t, start(t)), withRoles(t, startPostgreSQL(t))
	source.restore(t, `CREATE DOMAIN cc AS char(2) COLLATE "C"; CREATE DOMAIN px AS text COLLATE "POSIX";
CREATE DOMAIN sub AS cc; CREATE DOMAIN plain AS text; CREATE TABLE t (c cc, p px, s timestamp(1));
CREATE VIEW v AS SELECT '1 s'::interval(1) AS i, '2020-01-01'::timestamp(1) AS s; CREATE TABLE copied AS TABLE v;
CREATE TABLE parsed AS SELECT i AS lap, s::text FROM json_to_record('{"i":"1.55 s"}') r(i interval(1)),
	json_populate_record(NULL::t, '{"s":"2020-01-01 00:00:00.1496"}');`)
	dump := source.dump(t)
	postgres.restore(t, dump)
	for _, got := range []string{dump, postgres.dump(t)} {
		harness.NoError(t, harness.ContainsAll(got, `cc AS character(2) COLLATE pg_catalog."C";`, `px AS text COLLATE pg_catalog."POSIX";`,
			"sub AS public.cc;", "plain AS text;", "c public.cc,", "p public.px,",
			"i interval(1),\n    s timestamp(1) without", "lap interval(1),", "00:00:01.6\t2020-01-01 00:00:00.1\n"))
	}
}
