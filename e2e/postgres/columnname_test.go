package postgres

import (
	"testing"

	"skein/e2e/internal/harness"
)

func TestKeywordsNameTheirColumns(t *testing.T) {
	s := start(t)
	conn := s.connect(t)
	expectRows(t, conn, `SELECT k."current_user", k."session_user", k."current_catalog" FROM (SELECT CURRENT_USER, SESSION_USER, CURRENT_CATALOG) k`,
		"anonymous|anonymous|skein")
	mustExec(t, conn, "CREATE VIEW me AS SELECT CURRENT_USER")
	expectRows(t, conn, `SELECT me."current_user" FROM me`, "anonymous")
	harness.ExpectRows(t, harness.Dial(t, s.Flight), `SELECT me."current_user" FROM me`, "anonymous")
}
