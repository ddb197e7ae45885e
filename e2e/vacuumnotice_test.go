package e2e

import (
	"testing"

	"skein/e2e/internal/harness"
)

func TestVacuumSaysWhichUndoItEnds(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	ann := fileQueries{t, g.ann}
	harness.MustExec(t, g.ann, `CREATE TABLE s.brief (n int) WITH (history_retention = '0'); CREATE VIEW s.v AS TABLE s.brief;
		CREATE TABLE s.gone (n int); CREATE TABLE s.lost (n int); DROP TABLE s.gone, s.lost`)
	ann.notices("ANALYZE")
	ann.notices("VACUUM s.brief")
	fileQueries{t, g.bob}.notices("VACUUM") // He owns no table, and must not learn the names of others.
	ann.notices("VACUUM s.gone", "needs: UNDROP can no longer bring back s.gone;")
	ann.notices("VACUUM ANALYZE", "the earlier changes of s.t can no longer", "bring back s.lost;", "run ANALYZE instead")
}
