package compiler

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/compat"
	"skein/internal/semantics"
	"skein/sql"
	"skein/sqlstate"
)

// checkWayBack refuses a statement that stores a query which the previous release cannot bind, as long as a node may be
// rolled back to that release.
func checkWayBack(ctx context.Context, c *binding, s *sql.Statement, declared []arrow.DataType) error {
	t := s.Tree
	stores := t.GetViewStmt() != nil || t.GetCreateFunctionStmt() != nil || t.GetCreatePolicyStmt() != nil || t.GetAlterPolicyStmt() != nil ||
		t.GetCreateTableAsStmt().GetObjtype() == pgquery.ObjectType_OBJECT_MATVIEW
	finalized := c.snapshot().Meta.Compatibility.Open(compat.Gate(compat.Version))
	if !stores || finalized {
		return nil
	}
	session := c.in.WithSemantics(c.in.Semantics() | semantics.AsLastRelease)
	_, err := sql.BindIn(c.sources.env.State.Context(ctx), s, session, c.compiler.catalog(c.in, c.sources), declared)
	if err == nil || !blamesStatement(err) {
		return err
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "a definition that an earlier release cannot read is not available while the cluster's upgrade is not finalized").
		WithDetail("That release would fail with: %v", err).WithHint("Run skein admin upgrade finalize, or CALL skein.finalize_upgrade().")
}

func (c upgradeCatalog) Compatibility() compat.Cluster {
	return c.compiler.cluster.Current().Meta.Compatibility
}
