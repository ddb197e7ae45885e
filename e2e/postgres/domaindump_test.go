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
