package infobind

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// formula is a function that a SQL expression defines, with $1 and so on for the arguments. Workers
// thus need no kernel for it.
type formula struct {
	arguments int
	sql       func(*Binder) string
}

func always(sql string) func(*Binder) string { return func(*Binder) string { return sql } }

// formulaOf returns the formula of a function.
func formulaOf(name string) (formula, bool) {
	switch name {
	case "acldefault":
		return formula{2, defaultACL}, true
	case "aclexplode":
		return formula{1, explodedACL}, true
	case "current_schemas":
		return formula{1, func(b *Binder) string {
			return fmt.Sprintf("CASE $1::boolean WHEN true THEN %s WHEN false THEN %s END", textArray(b.searchPath(true)), textArray(b.searchPath(false)))
		}}, true
	case "pg_my_temp_schema":
		return formula{0, func(b *Binder) string {
			for _, schema := range b.searchPath(true) {
				if strings.HasPrefix(schema, catalog.TempSchemaPrefix) {
					return "coalesce(to_regnamespace(" + sqllex.QuoteString(sqllex.QuoteName(schema)) + ")::oid, 0)"
				}
			}
			return "0::bigint"
		}}, true
	case "pg_backend_pid":
		return formula{0, always("nullif(current_setting('skein.backend_pid')::integer, 0)")}, true
	case "pg_char_to_encoding":
		return formula{1, always(`CASE regexp_replace(lower($1), '[^a-z0-9]', '', 'g') IN ('utf8', 'unicode') WHEN true THEN 6 WHEN false THEN -1 END`)}, true
	case "pg_get_keywords":
		return formula{0, func(*Binder) string { return keywords() }}, true
	case "pg_options_to_table":
		return formula{1, always(`struct_pack(option_name := split_part(unnest($1::text[]), '=', 1), option_value := substring(unnest($1::text[]), '=(.*)'))`)}, true
	case "oidvectortypes":
		return formula{1, always(`array_to_string($1::oid[]::regtype[], ', ')`)}, true
	case "pg_partition_tree":
		const none = `generate_series(1, 0 * length($1::text))`
		return formula{1, always(`struct_pack(relid := ` + none + `::regclass, parentrelid := ` + none + `::regclass, isleaf := ` + none + ` > 0, level := ` + none + `)`)}, true
	case "_pg_expandarray":
		return formula{1, always(`struct_pack(x := unnest($1), n := generate_series(1, cardinality($1)::integer))`)}, true
	case "pg_partition_ancestors": // No relation is a partition of another.
		return formula{1, always(`generate_series(1, 0 * length($1::text))::bigint::regclass`)}, true
	}
	return formula{}, false
}

// formulaCall binds the call of a formula.
func (b *Binder) formulaCall(name string, fn formula, f *pgquery.FuncCall) (planner.Expr, error) {
	if len(f.Args) != fn.arguments {
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "function %s with %d arguments does not exist", name, len(f.Args))
	}
	if err := b.OnlyFields(f, "funcname", "args"); err != nil {
		return nil, err
	}
	statements, err := parse.Parse("SELECT " + fn.sql(b))
	if err != nil {
		return nil, err
	}
	tree := statements[0].Tree.GetSelectStmt().TargetList[0].GetResTarget().Val
	syntax.Relocate(tree, f.Location)
	for _, call := range parse.FindAll[*pgquery.FuncCall](tree) { // A user's function must not take the call.
		call.Funcname = []*pgquery.Node{pgquery.MakeStrNode("pg_catalog"), call.Funcname[len(call.Funcname)-1]}
	}
	for _, n := range parse.FindAll[*pgquery.Node](tree) {
		if p := n.GetParamRef(); p != nil {
			n.Node = f.Args[p.Number-1].Node
		}
	}
	bound, err := b.operands.Exprs([]*pgquery.Node{tree})
	if err != nil {
		return nil, err
	}
	return bound[0], nil
}

func (b *Binder) searchPath(implicit bool) []string {
	if c := b.env.Info.Definitions; c != nil {
		return c.SearchPath(implicit)
	}
	return []string{b.caller.Schema}
}

func textArray(list []string) string {
	quoted := make([]string, len(list))
	for i, s := range list {
		quoted[i] = sqllex.QuoteString(s)
	}
	return "ARRAY[" + strings.Join(quoted, ", ") + "]::text[]"
}

// defaultACL is acldefault(kind, owner). In the items of each kind, @ stands for the owner.
func defaultACL(*Binder) string {
	own := func(k privilege.Kind) string {
		return strings.Trim((*privilege.ACL)(nil).WithOwner(k, "@").Text(k), "{}")
	}
	items := map[string][]string{
		"r": {own(privilege.Table)}, "s": {own(privilege.Sequence)}, "n": {own(privilege.Schema)}, "d": {"=Tc/@", "@=CTc/@"},
		"f": {"=X/@", "@=X/@"}, "T": {"=U/@", "@=U/@"}, "l": {"=U/@", "@=U/@"}, "F": {"@=U/@"}, "S": {"@=U/@"},
		"L": {"@=rw/@"}, "t": {"@=C/@"}, "p": {"@=sA/@"}, "c": {},
	}
	var kinds strings.Builder
	for _, kind := range slices.Sorted(maps.Keys(items)) {
		fmt.Fprintf(&kinds, " WHEN '%s' THEN '%s'", kind, strings.Join(items[kind], "\x01"))
	}
	const owner = `regexp_replace(replace(pg_get_userbyid($2), '"', '""'), '^(.*[^A-Za-z0-9_].*)$', '"\1"')`
	return "string_to_array(replace(CASE $1::text" + kinds.String() + " END, '@', " + owner + "), chr(1))"
}

// explodedACL is aclexplode(acl), with a row for each letter of each item.
func explodedACL(*Binder) string {
	var names strings.Builder
	for one := range (^privilege.Set(0)).Each() {
		only := privilege.ACL{Grants: []privilege.Grant{{Grantee: privilege.Public, Privileges: one}}}
		fmt.Fprintf(&names, " WHEN '%c' THEN '%s'", only.Text("")[len("{=")], one)
	}
	role := func(part string) string {
		return `coalesce(to_regrole(regexp_replace(nullif(` + part + `, ''), '^([^"].*)', '"\1"'))::oid, 0)`
	}
	return `unnest(ARRAY(SELECT struct_pack(grantor := ` + role("_acl_item[3]") + `, grantee := ` + role("_acl_item[1]") + `,
		privilege_type := CASE _acl_right[1]` + names.String() + ` END, is_grantable := _acl_right[2] = '*')
		FROM unnest($1::text[]) _acl_text, regexp_match(_acl_text, '^("(?:[^"]|"")*"|[^=]*)=([^/]*)/(.*)$') _acl_item,
			regexp_matches(_acl_item[2], '(\w)(\*?)', 'g') _acl_right))`
}

// keywords is pg_get_keywords().
var keywords = sync.OnceValue(func() string {
	categories := map[pgquery.KeywordKind][2]string{
		pgquery.KeywordKind_UNRESERVED_KEYWORD:     {"U", "unreserved"},
		pgquery.KeywordKind_COL_NAME_KEYWORD:       {"C", "unreserved (cannot be function or type name)"},
		pgquery.KeywordKind_TYPE_FUNC_NAME_KEYWORD: {"T", "reserved (can be function or type name)"},
		pgquery.KeywordKind_RESERVED_KEYWORD:       {"R", "reserved"},
	}
	var columns [5][]string
	for _, k := range parse.Keywords() {
		category, bare := categories[k.Kind], [2]string{"false", "requires AS"}
		if k.BareLabel {
			bare = [2]string{"true", "can be bare label"}
		}
		for i, value := range []string{k.Word, category[0], bare[0], category[1], bare[1]} {
			columns[i] = append(columns[i], value)
		}
	}
	var sets []any
	for _, values := range columns {
		sets = append(sets, "string_to_table('"+strings.Join(values, ",")+"', ',')")
	}
	return fmt.Sprintf("struct_pack(word := %s, catcode := %s, barelabel := %s::boolean, catdesc := %s, baredesc := %s)", sets...)
})
