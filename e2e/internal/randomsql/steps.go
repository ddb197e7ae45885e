package randomsql

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/privilege"
)

// step makes statements of one kind, for a given table or for any object. It returns "" if it cannot.
type step struct {
	kind   string
	weight int
	make   func(*Generator, *catalog.Table) string
}

var steps = []step{
	{"create table", 3, (*Generator).createTable},
	{"create table as", 1, func(g *Generator, _ *catalog.Table) string {
		return sql("CREATE TABLE %s WITH (tablets = %d) AS %s", g.newRelation(), 1+g.random.IntN(2), g.query())
	}},
	{"create table like", 1, func(g *Generator, t *catalog.Table) string {
		return sql("CREATE TABLE %s (LIKE %s INCLUDING ALL)", g.newRelation(), Name(t))
	}},
	{"drop or replace", 3, func(g *Generator, t *catalog.Table) string {
		return pick(g, "DROP TABLE "+Name(t)+" CASCADE", "TRUNCATE "+Name(t)+" CASCADE", sql("CREATE OR REPLACE TABLE %[1]s AS SELECT * FROM %[1]s", Name(t)))
	}},
	{"undrop", 1, func(g *Generator, t *catalog.Table) string {
		return "DROP TABLE " + Name(t) + " CASCADE; UNDROP TABLE " + Name(t) + g.maybe(2, " AS "+g.newRelation())
	}},
	{"restore table", 1, func(_ *Generator, t *catalog.Table) string { // An earlier time would make the history depend on its speed.
		return "RESTORE TABLE " + Name(t) + " AS OF SYSTEM TIME '-1 microsecond'"
	}},
	{"insert", 22, func(g *Generator, t *catalog.Table) string { return g.insertRows(t, 1+g.random.IntN(4), true) }},
	{"update or delete", 2, func(g *Generator, t *catalog.Table) string {
		at, where := g.random.IntN(len(t.Columns)), " WHERE length("+g.column(t)+"::text) % 3 = 1"
		return pick(g, "DELETE FROM "+Name(t)+where, "UPDATE "+Name(t)+" SET "+sqllex.QuoteName(t.Columns[at].Name)+" = "+g.value(t, at)+where)
	}},
	{"add column", 4, func(g *Generator, t *catalog.Table) string {
		return alter(t, "ADD COLUMN %s", g.columnDefinition(g.newName()))
	}},
	{"add generated column", 2, func(g *Generator, t *catalog.Table) string {
		return alter(t, "ADD COLUMN %s text GENERATED ALWAYS AS (%s) STORED", g.newName(), g.expression(t))
	}},
	{"alter column", 7, (*Generator).alterColumn},
	{"add check", 3, func(g *Generator, t *catalog.Table) string {
		return alter(t, "ADD CONSTRAINT %s CHECK (length(%s) %s)"+g.maybe(2, " NOT VALID"), g.newName(), g.expression(t), pick(g, "< 500", "<> 1", "% 4 > 0"))
	}},
	{"add index", 3, func(g *Generator, t *catalog.Table) string {
		columns := g.column(t) + g.maybe(3, ", "+g.column(t))
		return pick(g, alter(t, "ADD UNIQUE (%s)", columns), alter(t, "ADD PRIMARY KEY (%s)", columns),
			sql("CREATE "+g.maybe(2, "UNIQUE ")+"INDEX %s ON %s (%s)", g.newName(), Name(t), columns))
	}},
	{"add foreign key", 4, (*Generator).addForeignKey},
	{"alter constraint", 2, func(g *Generator, t *catalog.Table) string {
		name := g.constraint(t)
		return pick(g, alter(t, "VALIDATE CONSTRAINT %s", name), alter(t, "DROP CONSTRAINT %s CASCADE", name), alter(t, "RENAME CONSTRAINT %s TO %s", name, g.newName()))
	}},
	{"rename", 3, func(g *Generator, _ *catalog.Table) string {
		t := g.relation()
		return sql("ALTER %s %s %s", t.Kind(), Name(t), pick(g, "RENAME TO "+g.newName(), "SET SCHEMA "+g.schema(), "RENAME COLUMN "+g.column(t)+" TO "+g.newName()))
	}},
	{"table options", 2, func(g *Generator, t *catalog.Table) string {
		return alter(t, "%s", pick(g, "SET (auto_split = false)", "SET (history_retention = '90m')", "SET (history_retention = 0)", "RESET (history_retention)", "RESET (ttl)"))
	}},
	{"sort key", 3, func(g *Generator, t *catalog.Table) string {
		key := g.column(t) + g.maybe(2, " DESC") + g.maybe(2, ", "+g.column(t))
		return alter(t, "SET (sort_key = %s)", sqllex.QuoteString(key))
	}},
	{"ttl", 1, func(g *Generator, t *catalog.Table) string {
		name := g.newName()
		return alter(t, "ADD COLUMN %s %s DEFAULT '2999-01-01'; ", name, pick(g, "timestamp", "timestamptz", "date")) +
			alter(t, "SET (ttl = %s, ttl_column = %s)", pick(g, "'30 days'", "'1 year 2 hours'"), name)
	}},
	{"split", 3, func(g *Generator, t *catalog.Table) string {
		return sql("CALL skein.split_tablet(%d)", pick(g, t.Tablets...).ID)
	}},
	{"merge", 2, func(g *Generator, _ *catalog.Table) string {
		t := pick(g, slices.DeleteFunc(g.tables(), func(t *catalog.Table) bool { return len(t.Tablets) < 2 })...)
		if t == nil {
			return ""
		}
		at := g.random.IntN(len(t.Tablets) - 1)
		return sql("CALL skein.merge_tablets(%d, %d)", t.Tablets[at].ID, t.Tablets[at+1].ID)
	}},
	{"swap names", 1, func(g *Generator, t *catalog.Table) string {
		a, b, spare := g.column(t), g.column(t), g.newName()
		return pick(g, alter(t, "RENAME %s TO %s; ", a, spare)+alter(t, "RENAME %s TO %s; ", b, a)+alter(t, "RENAME %s TO %s", spare, b),
			alter(t, "DROP COLUMN %s CASCADE; ", a)+alter(t, "ADD COLUMN %s", g.columnDefinition(a)),
			alter(t, "RENAME TO %s; ", spare)+sql("CREATE TABLE %s AS TABLE %s.%s", Name(t), sqllex.QuoteName(t.Schema), spare))
	}},
	{"enum", 5, (*Generator).enum},
	{"domain", 2, (*Generator).domain},
	{"function", 2, (*Generator).function},
	{"policy", 3, (*Generator).policy},
	{"change role", 3, (*Generator).changeRole},
	{"change schema", 1, func(g *Generator, _ *catalog.Table) string {
		if schema := g.schema(); schema != catalog.DefaultSchema {
			return pick(g, "ALTER SCHEMA "+schema+" RENAME TO "+g.newName(), "DROP SCHEMA "+schema+" CASCADE")
		}
		return ""
	}},
	{"create view", 4, func(g *Generator, _ *catalog.Table) string {
		return sql("CREATE VIEW %s AS %s", g.newRelation(), g.query())
	}},
	{"create materialized view", 3, func(g *Generator, _ *catalog.Table) string {
		return sql("CREATE MATERIALIZED VIEW %s"+pick(g, "", " WITH (refresh = 'incremental')", " WITH (tablets = 2, history_retention = '5h')")+" AS %s", g.newRelation(), g.query()+g.maybe(5, " WITH NO DATA"))
	}},
	{"change view", 2, func(g *Generator, _ *catalog.Table) string {
		switch v := g.view(); {
		case v == nil:
			return ""
		case v.View.Materialized:
			return "REFRESH MATERIALIZED VIEW " + Name(v)
		default:
			return "DROP VIEW " + Name(v) + " CASCADE"
		}
	}},
	{"create schema", 2, func(g *Generator, _ *catalog.Table) string { return "CREATE SCHEMA " + g.newName() }},
	{"create sequence", 2, func(g *Generator, _ *catalog.Table) string {
		return "CREATE SEQUENCE " + g.newRelation() + pick(g, "", " AS smallint CACHE 5", " INCREMENT -3 MINVALUE -50 MAXVALUE 100 CYCLE", " START 9223372036854775806")
	}},
	{"change sequence", 4, func(g *Generator, t *catalog.Table) string {
		q := g.sequence()
		if q == "" {
			return ""
		}
		return pick(g, "SELECT nextval("+sqllex.QuoteString(q)+")", "SELECT setval("+sqllex.QuoteString(q)+", 40, false)", alter(t, "ADD COLUMN %s bigint DEFAULT nextval(%s)"+g.maybe(3, " %% 7"), g.newName(), sqllex.QuoteString(q)),
			"ALTER SEQUENCE "+q+pick(g, " RENAME TO "+g.newName(), " SET SCHEMA "+g.schema(), " OWNED BY NONE", " OWNED BY "+Name(t)+"."+g.column(t), " AS integer INCREMENT 2", " RESTART"))
	}},
	{"set sequence back", 3, func(g *Generator, _ *catalog.Table) string {
		q := g.sequence()
		return sql("SELECT max(nextval(%[2]s)) FROM generate_series(1, 30); "+pick(g, "SELECT setval(%[2]s, 2)", "ALTER SEQUENCE %[1]s RESTART"), q, sqllex.QuoteString(q))
	}},
	{"comment", 4, func(g *Generator, t *catalog.Table) string {
		r := g.relation()
		return sql("COMMENT ON %s IS %s", pick(g, string(r.Kind())+" "+Name(r), "COLUMN "+Name(r)+"."+g.column(r), "SCHEMA "+g.schema(), "DATABASE skein",
			sql("SEQUENCE %s", g.sequence()), sql("CONSTRAINT %s ON %s", g.constraint(t), Name(t))), pick(g, words...))
	}},
	{"create role", 3, func(g *Generator, _ *catalog.Table) string {
		if len(g.now.Users) == 0 {
			return "CREATE USER " + g.newName() + " SUPERUSER PASSWORD 'p'"
		}
		return "CREATE ROLE " + g.newName() + pick(g, "", "", " LOGIN", " SUPERUSER", " LOGIN PASSWORD 'it''s'")
	}},
	{"grant", 7, (*Generator).grant},
	{"session", 3, func(g *Generator, _ *catalog.Table) string {
		return pick(g, "SET TIME ZONE 'Asia/Tokyo'", "SET TIME ZONE -3.5", "SET numeric_rules = postgresql", "SET numeric_rules = skein", "SET search_path = "+g.schema()+", public")
	}},
	{"setting", 1, func(g *Generator, _ *catalog.Table) string {
		return "CALL skein.set_setting(" + pick(g, "'numeric_rules', 'postgresql'", "'history_retention', '2h'", "'rebalance_moves', '7'") + ")"
	}},
}

func alter(t *catalog.Table, format string, args ...any) string {
	return sql("ALTER TABLE %s %s", Name(t), sql(format, args...))
}

func (g *Generator) columnDefinition(name string) string {
	if g.oneIn(5) {
		return name + " " + pick(g, "serial", "smallserial", "bigint GENERATED ALWAYS AS IDENTITY", "integer GENERATED BY DEFAULT AS IDENTITY (START 7 INCREMENT -1 MAXVALUE 9 CACHE 3)",
			"timestamptz DEFAULT now()", "uuid DEFAULT gen_random_uuid()", "text DEFAULT current_user || (1 / 3.0)", "date NOT NULL DEFAULT current_date + 1")
	}
	s := pick(g, samples...)
	return name + " " + s.declared + g.maybe(3, " DEFAULT "+pick(g, s.values...)+g.maybe(2, " NOT NULL"))
}

func (g *Generator) createTable(*catalog.Table) string {
	first, second := g.newName(), g.newName()
	key := samples[g.random.IntN(pick(g, 4, keySamples))]
	columns := []string{first + " " + key.declared, second + " " + pick(g, samples[:keySamples]...).declared}
	for range g.random.IntN(6) {
		columns = append(columns, g.columnDefinition(g.newName()))
	}
	if !g.oneIn(3) {
		columns = append(columns, g.maybe(2, "CONSTRAINT "+g.newName())+" PRIMARY KEY ("+first+g.maybe(3, ", "+second)+")")
	}
	layout := pick(g, "", "", "PARTITION BY HASH ("+first+") WITH (tablets = 2, buckets = 7"+g.maybe(2, ", partition_kind = 'tenant'")+")",
		"PARTITION BY RANGE ("+first+")", "PARTITION BY RANGE ("+first+") WITH (splits = "+pick(g, key.values...)+", auto_split = false)", "PARTITION BY RANGE ("+first+", "+second+")")
	if strings.HasPrefix(key.declared, "timestamp") && g.oneIn(2) {
		layout = "PARTITION BY RANGE (" + first + ") WITH (partition_kind = 'time_range', history_retention = '1 day')"
	}
	return fmt.Sprintf("CREATE TABLE %s (%s) %s", g.newRelation(), strings.Join(columns, ", "), layout)
}

func (g *Generator) insertRows(t *catalog.Table, n int, defaults bool) string {
	var rows []string
	for range n {
		var values []string
		for i, c := range t.Columns {
			if c.Generated != "" || defaults && c.Default != "" && !g.oneIn(3) {
				values = append(values, "DEFAULT")
			} else {
				values = append(values, g.value(t, i))
			}
		}
		rows = append(rows, "("+strings.Join(values, ", ")+")")
	}
	return "INSERT INTO " + Name(t) + " OVERRIDING SYSTEM VALUE VALUES " + strings.Join(rows, ", ") + map[bool]string{true: " ON CONFLICT DO NOTHING"}[defaults]
}

// expression returns a text that depends on a row, and often on the time zone or the numeric rules.
func (g *Generator) expression(t *catalog.Table) string {
	return cmp.Or(pick(g, sql("(%s / 3.0)::text", g.columnOf(t, "integer", "smallint", "decimal(12")), sql("%s::date::text", g.columnOf(t, "timestamp")),
		sql("extract(epoch FROM %s)::text", g.columnOf(t, "timestamp", "date"))), g.column(t)+"::text")
}

func (g *Generator) alterColumn(t *catalog.Table) string {
	at := g.random.IntN(len(t.Columns))
	c := t.Columns[at]
	name := sqllex.QuoteName(c.Name)
	switch {
	case g.oneIn(5):
		return alter(t, "DROP COLUMN %s CASCADE", name)
	case c.Identity != "":
		return alter(t, "ALTER %s %s", name, pick(g, "DROP IDENTITY", "SET GENERATED BY DEFAULT", "SET CYCLE", "RESTART", "TYPE bigint"))
	case c.Generated != "":
		return alter(t, "ALTER %s %s", name, pick(g, "DROP EXPRESSION", "SET EXPRESSION AS ("+g.expression(t)+")"))
	}
	return alter(t, "ALTER %s %s", name, pick(g, "SET DEFAULT "+g.value(t, at), "DROP DEFAULT", "SET NOT NULL", "DROP NOT NULL", "TYPE text", "TYPE varchar(40)", "TYPE bigint",
		"ADD GENERATED ALWAYS AS IDENTITY (START 2000)"))
}

// addForeignKey adds a column that references any unique key of one column, also of the table itself.
func (g *Generator) addForeignKey(t *catalog.Table) string {
	parent := pick(g, g.tables()...)
	key := pick(g, parent.UniqueKeys()...)
	if len(key) != 1 {
		return ""
	}
	c, name := parent.Columns[key[0]], g.newName()
	fill := sql("UPDATE %s SET %s = (SELECT %s FROM %s ORDER BY 1 LIMIT 1); ", Name(t), name, sqllex.QuoteName(c.Name), Name(parent))
	suffix := ""
	if g.oneIn(3) {
		fill, suffix = sql("UPDATE %s SET %s = %s; ", Name(t), name, g.value(parent, key[0])), " NOT VALID"
	}
	return alter(t, "ADD COLUMN %s %s; ", name, catalog.TypeName(c.Type)) + fill + alter(t, "ADD FOREIGN KEY (%s) REFERENCES %s (%s) ON DELETE %s ON UPDATE %s"+suffix,
		name, Name(parent), sqllex.QuoteName(c.Name), pick(g, "NO ACTION", "CASCADE", "SET NULL"), pick(g, "RESTRICT", "CASCADE", "SET DEFAULT"))
}

func (g *Generator) query() string {
	a, b := g.relation(), g.relation()
	grouped := "SELECT * FROM " + Name(a)
	if len(a.PrimaryKey) == 1 { // This stops binding when the key is dropped.
		grouped += " GROUP BY " + sqllex.QuoteName(a.Columns[a.PrimaryKey[0]].Name)
	}
	return pick(g, "TABLE "+Name(a), grouped, grouped,
		sql("SELECT %s AS %s, count(*) / 3.0 AS third, avg(1) FROM %s GROUP BY 1", g.expression(a), g.newName(), Name(a)),
		sql("SELECT x.%s AS one, y.%s AS two FROM %s x, %s y /* it's */ WHERE x.%s IS NOT NULL", g.column(a), g.column(b), Name(a), Name(b), g.column(a)),
		sql("WITH w AS (SELECT %s AS c FROM %s) SELECT ROW(c, 1) AS r, NULL AS nothing, 'x'::varchar(2) AS short, 100 / (SELECT count(*) - 2 FROM w) AS fragile FROM w", g.column(a), Name(a)),
		"SELECT count(*) > 0 AS some FROM information_schema.schemata")
}

func (g *Generator) grant(*catalog.Table) string {
	r := g.relation()
	object := pick(g, "TABLE "+Name(r), "TABLE "+Name(r), sql("SEQUENCE %s", g.sequence()), "SCHEMA "+g.schema(), "DATABASE skein")
	middle := g.role()
	return pick(g,
		sql("GRANT ALL ON %s TO %s"+g.maybe(3, " WITH GRANT OPTION"), object, g.grantee()),
		sql("GRANT SELECT, UPDATE ON %[1]s TO %[2]s WITH GRANT OPTION; GRANT SELECT ON %[1]s TO %[3]s GRANTED BY %[2]s", Name(r), middle, g.grantee()),
		sql("REVOKE ALL ON %s FROM %s CASCADE", object, g.grantee()),
		sql("ALTER %s OWNER TO %s", object, g.role()),
		sql("GRANT %s TO %s"+g.maybe(3, " WITH ADMIN OPTION"), pick(g, g.role(), privilege.Backup, pick(g, privilege.Predefined()...)), g.grantee()),
		sql("ALTER DEFAULT PRIVILEGES "+g.maybe(2, "FOR ROLE %[2]s ")+g.maybe(2, "IN SCHEMA %[3]s ")+"GRANT ALL ON "+pick(g, "TABLES", "SEQUENCES", "SCHEMAS")+" TO %[1]s", g.grantee(), g.role(), g.schema()),
		pick(g, "REVOKE pg_all_access FROM PUBLIC", sql("REASSIGN OWNED BY %s TO %s", g.role(), g.role())))
}
