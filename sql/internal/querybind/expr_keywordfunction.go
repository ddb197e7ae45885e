package querybind

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sql/internal/syntax"
	"skein/sql/parse"
)

// FunctionKeywords returns the words that do not mean columns in a stored query, if they are keywords. Those are the names
// that it also writes with quotes or a qualifier, since "user" = user would be true for every row. In a policy, they
// are also the words that can only be meant as the role.
func FunctionKeywords(stmt *parse.Statement, query *pgquery.SelectStmt) (words []string) {
	if stmt.Tree.GetCreatePolicyStmt() != nil || stmt.Tree.GetAlterPolicyStmt() != nil {
		words = []string{"current_user", "session_user", "system_user", "current_role"}
	}
	unquoted := stmt.KeywordNames()
	for _, ref := range parse.FindAll[*pgquery.ColumnRef](&pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: query}}) {
		if len(ref.Fields) > 1 || unquoted[stmt.Offset(ref.Location)] == "" {
			words = append(words, strings.ToLower(ref.Fields[len(ref.Fields)-1].GetString_().GetSval()))
		}
	}
	return words
}

// meetsOwnColumn reports whether a keyword is compared with or assigned to the column that it would stand for, which is written
// with quotes or a qualifier. Only the function makes sense there. scope has that column, and is nil for another kind of name.
func meetsOwnColumn(stmt *parse.Statement, keyword *pgquery.Node, scope *Scope) bool {
	word, unquoted := syntax.ValueKeyword(keyword), stmt.KeywordNames()
	isKeyword := func(n *pgquery.Node) bool {
		return syntax.ValueKeyword(n) == word && syntax.Location(n) == syntax.Location(keyword)
	}
	isColumn := func(n *pgquery.Node) bool {
		parts := n.GetColumnRef().GetFields()
		last := len(parts) - 1
		if last < 0 || !strings.EqualFold(parts[last].GetString_().GetSval(), word) {
			return false
		}
		if last == 0 {
			return unquoted[stmt.Offset(syntax.Location(n))] == ""
		}
		qualifies := func(r *Relation) bool { return strings.EqualFold(r.Alias, parts[last-1].GetString_().GetSval()) }
		return scope != nil && slices.ContainsFunc(scope.Relations, qualifies)
	}
	for _, e := range parse.FindAll[*pgquery.A_Expr](stmt.Tree) {
		if e.Kind == pgquery.A_Expr_Kind_AEXPR_OP && lastName(e.Name) != "=" && lastName(e.Name) != "<>" {
			continue
		}
		left, right := comparedValues(e.Lexpr), comparedValues(e.Rexpr)
		for _, sides := range [][2][]*pgquery.Node{{left, right}, {right, left}} {
			if slices.ContainsFunc(sides[0], isKeyword) && slices.ContainsFunc(sides[1], isColumn) {
				return true
			}
		}
	}
	return slices.ContainsFunc(assignments(stmt), func(n *pgquery.Node) bool {
		set := n.GetResTarget()
		isQuoted := strings.EqualFold(set.GetName(), word) && unquoted[stmt.Offset(set.Location)] == ""
		return isQuoted && slices.ContainsFunc(comparedValues(set.Val), isKeyword)
	})
}

// comparedValues returns the values on one side of a comparison, without casts and changes of case.
func comparedValues(n *pgquery.Node) (values []*pgquery.Node) {
	switch call := n.GetFuncCall(); {
	case n.GetTypeCast() != nil:
		return comparedValues(n.GetTypeCast().Arg)
	case len(call.GetArgs()) == 1 && (lastName(call.Funcname) == "lower" || lastName(call.Funcname) == "upper"):
		return comparedValues(call.Args[0])
	case n.GetList() == nil:
		return []*pgquery.Node{n}
	}
	for _, item := range n.GetList().Items {
		values = append(values, comparedValues(item)...)
	}
	return values
}

// assignments returns the entries of the SET clauses of a statement.
func assignments(stmt *parse.Statement) (list []*pgquery.Node) {
	for _, update := range parse.FindAll[*pgquery.UpdateStmt](stmt.Tree) {
		list = append(list, update.TargetList...)
	}
	for _, conflict := range parse.FindAll[*pgquery.OnConflictClause](stmt.Tree) {
		list = append(list, conflict.TargetList...)
	}
	for _, when := range parse.FindAll[*pgquery.MergeWhenClause](stmt.Tree) {
		if when.CommandType == pgquery.CmdType_CMD_UPDATE {
			list = append(list, when.TargetList...)
		}
	}
	return list
}
