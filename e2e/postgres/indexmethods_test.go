package postgres

import (
	"os"
	"testing"

	"skein/e2e/internal/harness"
)

func TestIndexMethodsAsInPostgreSQL(t *testing.T) {
	t.Parallel()
	required(t, "E2E_PG_BIN")
	script, err := os.ReadFile("../testdata/indexmethods.sql")
	harness.NoError(t, err)
	skein, postgres := start(t), startPostgreSQL(t)
	skein.restore(t, string(script))
	postgres.restore(t, string(script))
	describe := func(s *server) string {
		return s.run(t, `SELECT indexdef FROM pg_indexes WHERE tablename = 'notes';
			SET search_path = public, ext;
			SELECT pg_get_indexdef(indexrelid), amname, reloptions, opcname, opcdefault
			FROM pg_index JOIN pg_class c ON c.oid = indexrelid JOIN pg_am m ON m.oid = relam JOIN pg_opclass o ON o.oid = ANY (indclass)
			WHERE indrelid = 'notes'::regclass AND opcmethod = relam;
			SELECT a, b, similarity(a, b) FROM unnest('{word,Two words,"",a_b c,w0rd-word,NULL}'::text[]) a, unnest('{WORDS,"",a b}'::text[]) b;
			SELECT gin_numeric_cmp(1.50, n) FROM unnest('{1,1.5,2,NaN}'::numeric[]) n;`, pgProgram(t, "psql"), "-XAtq", "-v", "ON_ERROR_STOP=1")
	}
	want := describe(postgres)
	sameLines(t, describe(skein), want)
	for source, target := range map[*server]*server{postgres: start(t), skein: startPostgreSQL(t)} {
		target.restore(t, source.dump(t, "--no-owner"))
		sameLines(t, describe(target), want)
	}
}
