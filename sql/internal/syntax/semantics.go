package syntax

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/compat"
	"skein/internal/semantics"
	"skein/sql/parse"
)

// Follows reports whether the text has a behavior. Call it only where the answer changes the meaning, because it makes
// a definition store the behavior. Elsewhere, call Semantics.Has.
func (r *Reporter) Follows(behavior semantics.Set) bool {
	r.Notes.Needed |= r.Semantics & behavior
	return r.Semantics.Has(behavior)
}

// FollowsDuckDB is Follows for semantics.DuckDBExpressions. Until an upgrade is finalized it reports false for a
// definition, which must mean to release 0.5 what it means here.
func (r *Reporter) FollowsDuckDB() bool {
	if !r.IsOpen(compat.NewerForms) && (r.stmt.IsStored() || DefinesExpressions(r) || definesQuery(r.stmt.Tree)) {
		return false
	}
	return r.Follows(semantics.DuckDBExpressions)
}

// RunsAsDuckDB is FollowsDuckDB for a form whose plan needs a function that release 0.5 lacks.
func (r *Reporter) RunsAsDuckDB() bool { return r.IsOpen(compat.NewerFunctions) && r.FollowsDuckDB() }

// IsOpen reports whether a gate of the cluster is open. Without a cluster, all are.
func (r *Reporter) IsOpen(gate compat.Gate) bool { return r.Open == nil || r.Open(gate) }

// BindsWithout reports whether the binder must act like a release that lacks the forms behind a gate.
//
// Until an upgrade is finalized, the cluster may go back to the earlier release, which must then bind all stored SQL. The
// gateway therefore binds each new definition a second time, with semantics.AsLastRelease, and refuses it if that fails.
// Each form names its own gate, because the data may be several releases old. Call it only where the text has such a
// form, because an open gate makes a definition record its version.
func (r *Reporter) BindsWithout(gate compat.Gate) bool {
	if r.IsOpen(gate) {
		r.noteVersion(gate)
	}
	return r.ActsWithout(gate)
}

// ActsWithout is BindsWithout for a text that is not known to have such a form. It records nothing.
func (r *Reporter) ActsWithout(gate compat.Gate) bool {
	return r.Semantics.Has(semantics.AsLastRelease) && !r.IsOpen(gate)
}

func definesQuery(tree *pgquery.Node) bool {
	isPolicy := tree.GetCreatePolicyStmt() != nil || tree.GetAlterPolicyStmt() != nil
	isView := tree.GetViewStmt() != nil || tree.GetCreateTableAsStmt().GetObjtype() == pgquery.ObjectType_OBJECT_MATVIEW
	return isPolicy || isView || tree.GetCreateFunctionStmt() != nil
}

// Stored returns the stored form of SQL that has been bound with r.
func Stored(r *Reporter, text string) string { return semantics.Mark(text, r.Notes.Needed) }

// Spelled returns a statement with the names that it gives to columns under some semantics.
func Spelled(stmt *parse.Statement, s semantics.Set) *parse.Statement {
	if s.Has(semantics.PreserveNames) {
		return stmt.WithWrittenNames()
	}
	return stmt
}

// GateValueForm refuses a form in a definition while the cluster can go back to release 0.5, which cannot bind the form
// under PostgreSQL's value rules.
func GateValueForm(r *Reporter, location int32, form string) error {
	isStored := DefinesExpressions(r) || r.Semantics.Has(semantics.AsLastRelease)
	if !isStored || !r.Semantics.Has(semantics.ValueRules) {
		return nil
	}
	return RequireGate(r, compat.NewerForms, location, form+" in a definition")
}

// GateNewerSyntax refuses to store a text that an earlier release cannot parse, while the cluster can go back to that release.
func GateNewerSyntax(r *Reporter, stmt *parse.Statement) error {
	if r.IsOpen(compat.NewerForms) || !stmt.NeedsNewerParser() {
		return gateNewestSyntax(r, stmt)
	}
	return RequireGate(r, compat.NewerForms, -1, "GLOB, an alias in single quotes or a chained call after ] in a definition")
}

// DefinesExpressions reports whether the statement may store expressions in a table or a domain.
func DefinesExpressions(r *Reporter) bool {
	tree := r.Statement().Tree
	definesTable := tree.GetCreateStmt() != nil || tree.GetAlterTableStmt() != nil || tree.GetIndexStmt() != nil
	return definesTable || tree.GetCreateDomainStmt() != nil || tree.GetAlterDomainStmt() != nil
}
