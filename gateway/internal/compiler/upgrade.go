package compiler

import (
	"context"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/gateway/system"
	"skein/internal/base/compat"
	"skein/sql"
	"skein/sql/parse"
	"skein/sqlstate"
)

// checkStoredForms refuses a bound statement that would store SQL which other gateways may be unable to bind.
func (c *binding) checkStoredForms(s *sql.Statement) error {
	t := s.Tree
	stores := t.GetViewStmt() != nil || t.GetCreateFunctionStmt() != nil || t.GetCreateStmt() != nil || t.GetAlterTableStmt() != nil ||
		t.GetIndexStmt() != nil || t.GetCreateTableAsStmt().GetObjtype() == pgquery.ObjectType_OBJECT_MATVIEW ||
		t.GetCreatePolicyStmt() != nil || t.GetAlterPolicyStmt() != nil
	if !stores {
		return nil
	}
	return checkValueRules(s, c.compiler.cluster.Current().Meta.Compatibility)
}

// checkWayBack refuses a statement that stores a query which the previous release cannot bind, as long as a node may be
// rolled back to that release.
func checkWayBack(ctx context.Context, c *binding, s *sql.Statement, declared []arrow.DataType) error {
	t := s.Tree
	stores := t.GetViewStmt() != nil || t.GetCreateFunctionStmt() != nil || t.GetCreatePolicyStmt() != nil || t.GetAlterPolicyStmt() != nil ||
		t.GetCreateTableAsStmt().GetObjtype() == pgquery.ObjectType_OBJECT_MATVIEW
	if !stores {
		return nil
	}
	if err := checkReplicaColumns(c, s); err != nil || c.snapshot().Meta.Compatibility.Open(compat.StoredForms) {
		return err
	}
	session := c.in.Session
	session.AsLastRelease = true
	_, err := sql.BindIn(c.sources.statement.Context(ctx), s, session, c.compiler.catalog(c.in, c.sources), declared)
	for _, named := range parse.FindAll[*pgquery.RangeVar](t) {
		if found, ok := c.in.Find(c.snapshot(), named.Schemaname, named.Relname); ok && found.System && found.View == nil && newSystemTables[found.Name] {
			err = UndefinedTable(named.Schemaname, named.Relname)
		}
	}
	if err == nil || !blamesStatement(err) {
		return err
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "a definition that release 0.4 cannot read is not available while the cluster's upgrade is not finalized").
		WithDetail("That release would fail with: %v", err).WithHint("Run skein admin upgrade finalize.")
}

// newReplicaColumns are the columns of skein.replicas that release 0.5 lacks.
var newReplicaColumns = []string{"damage", "last_scrubbed", "last_compared"}

// checkReplicaColumns refuses a definition that names one of newReplicaColumns, until the upgrade is finalized.
func checkReplicaColumns(c *binding, s *sql.Statement) error {
	if c.snapshot().Meta.Compatibility.Open(compat.ConsistencyChecks) {
		return nil
	}
	qualifiers := map[string]bool{} // by which a column of the table can be named
	for _, named := range parse.FindAll[*pgquery.RangeVar](s.Tree) {
		if found, ok := c.in.Find(c.snapshot(), named.Schemaname, named.Relname); ok && found.System && named.Relname == "replicas" {
			qualifiers[""], qualifiers[named.Relname], qualifiers[named.GetAlias().GetAliasname()] = true, true, true
		}
	}
	for _, column := range parse.FindAll[*pgquery.ColumnRef](s.Tree) {
		var qualifier, name string
		for _, field := range column.Fields {
			qualifier, name = name, field.GetString_().GetSval()
		}
		if qualifiers[qualifier] && slices.Contains(newReplicaColumns, name) {
			return sqlstate.New(sqlstate.ObjectNotInState,
				"a definition with the column %s of skein.replicas is not available while the cluster's upgrade is not finalized", name).
				WithHint("Run skein admin upgrade finalize.")
		}
	}
	return nil
}

func (c upgradeCatalog) Compatibility() compat.Cluster {
	return c.compiler.cluster.Current().Meta.Compatibility
}

// checkValueRules refuses a definition whose comment asks for PostgreSQL's value rules, until the upgrade is finalized.
// Gateways of the previous release would ignore the comment, and no session can have those rules before then.
func checkValueRules(s *sql.Statement, cluster compat.Cluster) error {
	if !strings.Contains(s.Text[s.Start:s.End], "value_rules=postgresql") || cluster.Open(compat.PostgresValues) {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "a definition with PostgreSQL's value rules is not available while the cluster's upgrade is not finalized").
		WithHint("Run skein admin upgrade finalize.")
}

// newSystemTables are the system tables that release 0.4 lacks.
var newSystemTables = map[string]bool{system.LocksTable: true, "materialized_views": true, "query_progress": true}
