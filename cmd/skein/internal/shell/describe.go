package shell

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
	"skein/internal/cli/render"
)

// like returns a condition that a column matches a pattern, in which * stands for any characters and ? for one. Letters
// outside double quotes are folded to lower case, as in SQL.
func like(column, pattern string) string {
	var b strings.Builder
	quoted := false
	for _, c := range pattern {
		switch {
		case c == '"':
			quoted = !quoted
			continue
		case c == '*' && !quoted:
			b.WriteByte('%')
			continue
		case c == '?' && !quoted:
			b.WriteByte('_')
			continue
		case c == '%' || c == '_' || c == '\\':
			b.WriteByte('\\')
		}
		if quoted {
			b.WriteRune(c)
		} else {
			b.WriteString(strings.ToLower(string(c)))
		}
	}
	return column + " LIKE " + sqllex.QuoteString(b.String())
}

// likeName is like for a pattern schema.name. Without a schema, it excludes the system schemas.
func likeName(schema, name, pattern string) string {
	if pattern == "" {
		pattern = "*"
	}
	if before, after, ok := cutName(pattern); ok {
		return like(schema, before) + " AND " + like(name, after)
	}
	return like(name, pattern) + " AND " + schema + " NOT IN ('pg_catalog', 'information_schema', 'skein')"
}

// cutName cuts at the first dot outside double quotes.
func cutName(s string) (before, after string, ok bool) {
	quoted := false
	for i := range len(s) {
		switch {
		case s[i] == '"':
			quoted = !quoted
		case s[i] == '.' && !quoted:
			return s[:i], s[i+1:], true
		}
	}
	return s, "", false
}

func where(column, pattern string) string {
	if pattern == "" {
		return ""
	}
	return " WHERE " + like(column, pattern)
}

// list prints a statement's rows, or a message if there are none.
func (s *Shell) list(ctx context.Context, statement string) error {
	return s.print(ctx, statement, printOptions{wrap: true})
}

func (s *Shell) listTables(ctx context.Context, pattern string) error {
	return s.list(ctx, `SELECT t.table_schema AS "schema", t.table_name AS "name", k.row_count AS "rows", k.bytes, k.tablets, k.replicas
FROM information_schema.tables t LEFT JOIN skein.tables k ON k.table_schema = t.table_schema AND k.table_name = t.table_name
WHERE `+likeName("t.table_schema", "t.table_name", pattern)+" ORDER BY 1, 2")
}

func (s *Shell) listViews(ctx context.Context, pattern string) error {
	return s.list(ctx, `SELECT table_schema AS "schema", table_name AS "name", lower(table_type) AS "type" FROM information_schema.tables
WHERE table_type <> 'BASE TABLE' AND `+likeName("table_schema", "table_name", pattern)+" ORDER BY 1, 2")
}

func (s *Shell) listSchemas(ctx context.Context, pattern string) error {
	return s.list(ctx, `SELECT schema_name AS "schema", schema_owner AS owner FROM information_schema.schemata`+
		where("schema_name", pattern)+" ORDER BY 1")
}

// userRoutines selects the functions and procedures of users in the columns of skein.functions, with a row for each
// overload. A name has its schema unless that is public.
const userRoutines = `SELECT CASE n.nspname WHEN 'public' THEN '' ELSE n.nspname || '.' END || p.proname,
CASE p.prokind WHEN 'p' THEN 'CALL ' ELSE '' END || p.proname || '(' || pg_catalog.pg_get_function_arguments(p.oid) || ')' ||
coalesce(' -> ' || pg_catalog.pg_get_function_result(p.oid), ''), pg_catalog.obj_description(p.oid, 'pg_proc')
FROM pg_catalog.pg_proc p JOIN pg_catalog.pg_namespace n ON n.oid = p.pronamespace
WHERE n.nspname NOT IN ('pg_catalog', 'information_schema', 'skein')`

func (s *Shell) listFunctions(ctx context.Context, pattern string) error {
	builtIn := `SELECT function_name AS "name", signatures, description FROM skein.functions` + where("function_name", pattern)
	ofUsers := userRoutines + " AND " + likeName("n.nspname", "p.proname", pattern)
	return s.list(ctx, builtIn+" UNION ALL "+ofUsers+" ORDER BY 1, 2")
}

func (s *Shell) listUsers(ctx context.Context, pattern string) error {
	return s.list(ctx, `SELECT rolname AS "user", rolsuper AS superuser, rolcanlogin AS "can log in" FROM pg_catalog.pg_roles`+
		where("rolname", pattern)+" ORDER BY 1")
}

func (s *Shell) listDatabases(ctx context.Context, _ string) error {
	return s.list(ctx, `SELECT datname AS "database" FROM pg_catalog.pg_database ORDER BY 1`)
}

// describe shows the columns, keys and storage of the tables that match a pattern. Without a pattern, it lists the
// tables.
func (s *Shell) describe(ctx context.Context, pattern string) error {
	if pattern == "" {
		return s.listTables(ctx, "")
	}
	tables, err := s.texts(ctx, "SELECT table_schema, table_name FROM information_schema.tables WHERE "+
		likeName("table_schema", "table_name", pattern)+" ORDER BY 1, 2")
	if err != nil {
		return err
	}
	if len(tables) == 0 {
		return fmt.Errorf(`there is no table %s; \dt lists them`, pattern)
	}
	for _, t := range tables {
		if err := s.describeTable(ctx, t[0], t[1]); err != nil {
			return err
		}
	}
	return nil
}

func (s *Shell) describeTable(ctx context.Context, schema, name string) error {
	this := fmt.Sprintf("table_schema = %s AND table_name = %s", sqllex.QuoteString(schema), sqllex.QuoteString(name))
	kind, notes, err := s.relationNotes(ctx, schema, name)
	if err != nil {
		return err
	}
	if s.formatOf(s.output()) == render.Table {
		if err := s.caption("%s %s.%s", kind, schema, name); err != nil {
			return err
		}
	}
	err = s.list(ctx, `SELECT i.column_name AS "column", coalesce(k.type, i.data_type) AS "type", i.is_nullable AS "nullable", i.column_default AS "default"
FROM information_schema.columns i LEFT JOIN skein.columns k
ON k.table_schema = i.table_schema AND k.table_name = i.table_name AND k.column_name = i.column_name
WHERE i.`+strings.Replace(this, " AND ", " AND i.", 1)+" ORDER BY i.ordinal_position")
	if err != nil || s.formatOf(s.output()) != render.Table {
		return err
	}
	if key, err := s.client.SortKey(ctx, client.Table{Schema: schema, Name: name}); err != nil {
		return err
	} else if key != "" {
		notes = append(notes, "Sort key: ("+key+")")
	}
	for _, note := range notes {
		if err := s.caption("%s", note); err != nil {
			return err
		}
	}
	rows, err := s.texts(ctx, `SELECT coalesce(primary_key, ''), partition_kind, coalesce(partition_columns, ''),
tablets::text, replicas::text, coalesce(row_count::text, 'hidden'), coalesce(bytes::text, 'hidden') FROM skein.tables WHERE `+this)
	if err != nil {
		return err
	}
	for _, r := range rows {
		key, kind, columns := r[0], r[1], r[2]
		if key != "" {
			if err := s.caption("Primary key: (%s)", key); err != nil {
				return err
			}
		}
		if columns != "" {
			kind += " (" + columns + ")"
		}
		if err := s.caption("Partitioning: %s, tablets: %s, replicas: %s\nRows: %s, bytes: %s", kind, r[3], r[4], r[5], r[6]); err != nil {
			return err
		}
	}
	return nil
}

// relationNotes returns the kind of a relation, and lines with its query and its comments.
func (s *Shell) relationNotes(ctx context.Context, schema, name string) (kind string, notes []string, err error) {
	views, err := s.texts(ctx, fmt.Sprintf(`SELECT 'View', view_definition FROM information_schema.views WHERE table_schema = %[1]s AND table_name = %[2]s
UNION ALL SELECT 'Materialized view', definition FROM pg_catalog.pg_matviews WHERE schemaname = %[1]s AND matviewname = %[2]s`, sqllex.QuoteString(schema), sqllex.QuoteString(name)))
	if err != nil {
		return "", nil, err
	}
	kind = "Table"
	for _, v := range views {
		kind, notes = v[0], append(notes, "Query: "+v[1])
	}
	comments, err := s.texts(ctx, fmt.Sprintf(`SELECT coalesce(' on ' || a.attname, ''), d.description
FROM pg_catalog.pg_description d JOIN pg_catalog.pg_class c ON c.oid = d.objoid JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
LEFT JOIN pg_catalog.pg_attribute a ON a.attrelid = c.oid AND a.attnum = d.objsubid
WHERE n.nspname = %s AND c.relname = %s ORDER BY d.objsubid`, sqllex.QuoteString(schema), sqllex.QuoteString(name)))
	for _, c := range comments {
		notes = append(notes, "Comment"+c[0]+": "+c[1])
	}
	return kind, notes, err
}

// maxTexts bounds the result of the shell's own queries.
const maxTexts = 100_000

var errTooManyTexts = errors.New("the server lists too many names to hold")

// texts runs a statement and returns its rows as texts, "" for NULL.
func (s *Shell) texts(ctx context.Context, statement string) ([][]string, error) {
	return texts(ctx, s.client, statement)
}

func texts(ctx context.Context, c *client.Client, statement string) ([][]string, error) {
	r, err := c.Run(ctx, statement)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if r.Schema() == nil {
		return nil, nil
	}
	var out [][]string
	for {
		b, err := r.Next()
		if b == nil || err != nil {
			return out, err
		}
		if len(out)+int(b.NumRows()) > maxTexts {
			return nil, errTooManyTexts
		}
		for row := range int(b.NumRows()) {
			cells := make([]string, b.NumCols())
			for i, column := range b.Columns() {
				cells[i], _ = render.Cell(column, row)
			}
			out = append(out, cells)
		}
	}
}
