package compiler

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/compat"
	"skein/sql"
	"skein/sql/bind"
	"skein/sqlstate"
)

var _ bind.UpgradeCatalog = bindCatalog{}

// NoteNewForm implements bind.UpgradeCatalog.
func (s *sources) NoteNewForm() {
	if !s.bound {
		s.newForm = true
	}
}

// RequireUpgrade implements bind.UpgradeCatalog.
func (c bindCatalog) RequireUpgrade(what string) error {
	if c.compiler.cluster.Current().Meta.Compatibility.Open(compat.DuckDBForms) {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "%s is not available while the cluster's upgrade is not finalized", what).
		WithHint("Run skein admin upgrade finalize.")
}

// checkStoredForms refuses a bound statement that would store SQL which other gateways may be unable to bind.
func (c bindCatalog) checkStoredForms(s *sql.Statement) error {
	t := s.Tree
	stores := t.GetViewStmt() != nil || t.GetCreateFunctionStmt() != nil || t.GetCreateStmt() != nil || t.GetAlterTableStmt() != nil ||
		t.GetIndexStmt() != nil || t.GetCreateTableAsStmt().GetObjtype() == pgquery.ObjectType_OBJECT_MATVIEW
	if stores || t.GetCreatePolicyStmt() != nil || t.GetAlterPolicyStmt() != nil {
		if err := checkValueRules(s, c.compiler.cluster.Current().Meta.Compatibility); err != nil {
			return err
		}
	}
	if stores && (c.sources.newForm || s.HasNewSyntax()) {
		return c.RequireUpgrade("a definition with syntax that release 0.3 lacks")
	}
	return nil
}
