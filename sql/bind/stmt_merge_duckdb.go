package bind

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/sql/internal/dialect"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// This file spells out DuckDB's short forms of MERGE, which the parser has marked. They name no values, and take them
// from the columns of the source.

// mergeSourceAlias names a subquery without an alias, so that those columns can be qualified.
const mergeSourceAlias = "unnamed_subquery"

// hasShortForms reports whether the parser has marked the condition or an action.
func (m *merging) hasShortForms() bool {
	isShort := func(n *pgquery.Node) bool { return m.shortAction(n.GetMergeWhenClause()) != "" }
	return m.usingColumns() != nil || slices.ContainsFunc(m.stmt.MergeWhenClauses, isShort)
}

// usingColumns returns the columns of the condition USING (a, b), or nil for another condition.
func (m *merging) usingColumns() []*pgquery.Node {
	f := m.stmt.JoinCondition.GetFuncCall()
	if !slices.Equal(syntax.Strings(f.GetFuncname()), []string{dialect.MergeUsing}) || !m.Statement().Added(f.Location) {
		return nil
	}
	return f.Args
}

// shortAction returns dialect.MergeByName or dialect.MergeByPosition, or "" for an action that lists its values.
func (m *merging) shortAction(when *pgquery.MergeWhenClause) string {
	if len(when.TargetList) != 1 {
		return ""
	}
	t := when.TargetList[0].GetResTarget()
	if t.Name != dialect.MergeByName && t.Name != dialect.MergeByPosition || !m.Statement().Added(t.Location) {
		return ""
	}
	return t.Name
}

// nameSource prepares a copy of the statement for spellOut.
func (m *merging) nameSource() {
	m.stmt = proto.CloneOf(m.stmt)
	if query := m.stmt.SourceRelation.GetRangeSubselect(); query != nil && query.Alias == nil {
		query.Alias = &pgquery.Alias{Aliasname: mergeSourceAlias}
	}
}

// spellOut replaces the short forms in that copy.
func (m *merging) spellOut(target, source *querybind.Scope) error {
	at := syntax.Location(m.stmt.SourceRelation)
	if len(source.Relations) != 1 {
		return m.Unsupported(at, "a short form of MERGE with a join as its source").WithHint("Put the join in a subquery.")
	}
	from := source.Relations[0]
	if columns := m.usingColumns(); columns != nil {
		var equalities []*pgquery.Node
		for _, n := range columns {
			name, location := syntax.Strings(n.GetColumnRef().GetFields()), syntax.Location(n)
			if len(name) != 1 {
				return m.ErrorAt(sqlstate.SyntaxError, location, "USING takes the names of columns")
			}
			left, right := qualifiedColumn(target.Relations[0], name[0], location), qualifiedColumn(from, name[0], location)
			equalities = append(equalities, pgquery.MakeAExprNode(pgquery.A_Expr_Kind_AEXPR_OP, []*pgquery.Node{pgquery.MakeStrNode("=")}, left, right, location))
		}
		m.stmt.JoinCondition = pgquery.MakeBoolExprNode(pgquery.BoolExprType_AND_EXPR, equalities, at)
	}
	var err error
	for _, n := range m.stmt.MergeWhenClauses {
		if when := n.GetMergeWhenClause(); m.shortAction(when) != "" {
			err = cmp.Or(err, m.listValues(when, from))
		}
	}
	return err
}

// listValues makes an action assign each column of the source.
func (m *merging) listValues(when *pgquery.MergeWhenClause, from *querybind.Relation) error {
	location, names := when.TargetList[0].GetResTarget().Location, querybind.NamesOf(from.Columns)
	assigned := names
	if m.shortAction(when) == dialect.MergeByPosition {
		assigned = nil
		for _, c := range m.table.Columns {
			if c.Generated == "" {
				assigned = append(assigned, c.Name)
			}
		}
	}
	if len(assigned) != len(names) {
		return m.ErrorAt(sqlstate.SyntaxError, location, "the source has %d columns, and table %s takes %d", len(names), m.table.QualifiedName(), len(assigned)).
			WithHint("Add BY NAME to the action, or list the columns and their values.")
	}
	when.TargetList, when.Values = nil, nil
	for i, name := range names {
		t, value := &pgquery.ResTarget{Name: assigned[i], Location: location}, qualifiedColumn(from, name, location)
		if when.CommandType == pgquery.CmdType_CMD_UPDATE {
			t.Val = value
		} else {
			when.Values = append(when.Values, value)
		}
		when.TargetList = append(when.TargetList, &pgquery.Node{Node: &pgquery.Node_ResTarget{ResTarget: t}})
	}
	return nil
}

func qualifiedColumn(r *querybind.Relation, name string, location int32) *pgquery.Node {
	return pgquery.MakeColumnRefNode([]*pgquery.Node{pgquery.MakeStrNode(r.Alias), pgquery.MakeStrNode(name)}, location)
}
