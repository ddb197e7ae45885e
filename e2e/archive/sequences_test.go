package archive

import (
	"testing"

	"skein/e2e/internal/harness"
)

// One record has all moments here, so it has both the usable and the exhausted positions.
func TestResetsAtOtherMomentsExhaustNoSequence(t *testing.T) {
	t.Parallel()
	source, place := startNode(t), newFolder(t)
	source.exec(`CREATE TABLE t (id smallserial); SELECT setval('t_id_seq', 32767);
		CREATE SEQUENCE mistaken AS int; CREATE SEQUENCE widened AS int; CREATE SEQUENCE narrowed; CREATE SEQUENCE down INCREMENT -1 MINVALUE -9`)
	f := place.follow(source, "--interval", "5m")
	source.exec("SELECT setval('mistaken', 4), setval('widened', 7), setval('narrowed', 200), setval('down', -2)")
	before := source.now()
	source.exec("SELECT setval('mistaken', 2147483647), setval('down', -9)", "SELECT setval('mistaken', 1), setval('down', -1)",
		"ALTER SEQUENCE widened AS bigint RESTART 3000000000", "ALTER SEQUENCE narrowed MAXVALUE 10 RESTART", "TRUNCATE t RESTART IDENTITY")
	after := source.now()
	f.Stop()

	const next = "SELECT nextval('mistaken'), nextval('widened'), nextval('narrowed'), nextval('down')"
	early := startTarget(t)
	restoreCommand{place, []string{"--addr", early.address, "--to", before.String()}}.succeeds("sequence public.t_id_seq has no value left")
	harness.ExpectRows(t, early.sql, next, "5,8,201,-3")
	harness.ExpectRows(t, place.restore(after).sql, next+", nextval('t_id_seq')", "2,3000000000,1,-2,1")
}
