package postgres

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
	"skein/internal/base/sqllex"
)

var lookupSeeds = flag.Int("lookup.seeds", 1, "the number of random catalogs in TestLookupsMatchWholeScans")

// lookupWords has the choices for each <word> of a template.
var lookupWords = map[string][]string{
	"schema":   {"public", "public", "shop", "s_1", "pg_temp"},
	"name":     {"a", "b", "a_b", "a_pkey", `"Aéb"`, "customers", "int4", "_a", "pg_am"},
	"relation": {"<schema>.<name>", "<name>"},
	"role":     {"reader", `"Odd-Name"`},
	"definition": {
		"CREATE TABLE <relation> (id bigint PRIMARY KEY, v int DEFAULT 1 CHECK (v > 0), m public.mood)",
		"CREATE TABLE <relation> (id bigserial PRIMARY KEY, v bigint UNIQUE REFERENCES <relation>)",
		"CREATE TABLE <relation> AS SELECT 1 AS id, struct_pack(x := 1) AS v",
		"CREATE VIEW <relation> AS SELECT id FROM <relation>", "CREATE SEQUENCE <relation>", "CREATE INDEX <name> ON <relation> (v)",
		"CREATE POLICY p ON <relation> USING (id IN (SELECT id FROM <relation>))", "ALTER TABLE <relation> RENAME TO <name>",
		"ALTER TABLE <relation> SET SCHEMA <schema>", "COMMENT ON TABLE <relation> IS 'table'", "COMMENT ON COLUMN <relation>.id IS 'column'",
		"GRANT SELECT ON <relation> TO <role>", "GRANT SELECT (id) ON <relation> TO <role>", "DROP TABLE <relation>",
	},
	"join": {"JOIN", "JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN"},
	"not":  {"", "NOT"},
	"=":    {"=", "=", "IS NOT DISTINCT FROM"},
	// x, y and z have a key k, and another column o.
	"query": {
		"SELECT * FROM <x> x <join> <Y> y ON x.k <=> y.k", "SELECT * FROM <x> x <join> <y> y ON x.k = y.k <join> <Y> z ON y.k <=> z.k",
		"SELECT * FROM <Y> z <join> (<y> y <join> <x> x ON x.k = y.k) ON z.k <=> x.k",
		"SELECT x.*, x.k <not> IN (SELECT k FROM <y> y) FROM <x> x", "SELECT * FROM <Y> y WHERE k <not> IN (SELECT k FROM <x> x)",
		"SELECT y.k, y.k IN (SELECT k FROM <Y> z) FROM <x> x LEFT JOIN <y> y ON x.k = y.k",
		"SELECT * FROM <x> x WHERE <not> EXISTS (SELECT FROM <Y> y WHERE y.k = x.k)",
		"SELECT x.*, (SELECT count(*) FROM <Y> y WHERE y.k = x.k AND y.o <> x.o) FROM <x> x",
		"SELECT * FROM <Y> y WHERE k = (SELECT min(k) FROM <x> x)", "SELECT * FROM <x> x JOIN (SELECT * FROM <Y> y ORDER BY k DESC, o LIMIT 9) y USING (k)",
		"SELECT * FROM <x> x JOIN (SELECT k, count(*) OVER (PARTITION BY o), count(*) OVER (PARTITION BY k) FROM <Y> y) y USING (k)",
		"WITH y AS MATERIALIZED <Y> SELECT *, (SELECT count(*) FROM y) FROM <x> x JOIN y USING (k)",
		"SELECT * FROM (<x> UNION ALL <y>) x JOIN (<Y> UNION <y>) y USING (k)",
	},
	"call": {
		"k::regclass::text", "k::regtype::text", "k::regnamespace::text", "to_regclass(k::regclass::text)::oid", "to_regtype(k::regtype::text)::oid",
		"pg_table_is_visible(k)", "pg_get_indexdef(k)", "pg_get_indexdef(k, 1, true)", "pg_get_constraintdef(k), pg_get_constraintdef(k, true)",
		"pg_get_viewdef(k)", "obj_description(k), obj_description(k, 'pg_class')", "col_description(k, 1)", "format_type(k, -1)",
		"has_table_privilege(k, 'SELECT'), has_table_privilege('reader', k, 'INSERT')", "has_sequence_privilege(k, 'USAGE')",
		"has_any_column_privilege(k, 'SELECT'), has_column_privilege(k, 'v', 'SELECT'), has_column_privilege(k, length(o), 'SELECT')",
		"to_regclass('<relation>')::text, to_regtype('<relation>')::text", "pg_table_size(k) IS NULL",
	},
}

// The columns of a group can be compared with each other.
var lookupGroups = [][]string{
	strings.Fields(`pg_class.oid pg_class.oid pg_class.reltype pg_attribute.attrelid pg_index.indrelid pg_index.indexrelid pg_constraint.oid
		pg_constraint.conrelid pg_constraint.confrelid pg_attrdef.oid pg_attrdef.adrelid pg_depend.objid pg_depend.refobjid pg_description.objoid
		pg_type.oid pg_type.typrelid pg_policy.polrelid pg_sequence.seqrelid pg_inherits.inhrelid`),
	strings.Fields(`pg_namespace.oid pg_class.relnamespace pg_constraint.connamespace pg_description.objoid`),
	strings.Fields(`pg_class.relname pg_type.typname pg_constraint.conname pg_tables.tablename pg_views.viewname pg_indexes.indexname
		pg_sequences.sequencename information_schema.tables.table_name information_schema.key_column_usage.constraint_name
		information_schema.constraint_column_usage.table_name information_schema.referential_constraints.constraint_name
		information_schema.view_table_usage.view_name information_schema.table_privileges.table_name`),
	strings.Fields(`pg_namespace.nspname information_schema.schemata.schema_name pg_indexes.schemaname information_schema.table_constraints.table_schema`),
}

// lookupTrial makes random statements for one session.
type lookupTrial struct {
	*rand.Rand
	t     *testing.T
	run   func(string) ([]string, error)
	group []string
}

var templateWord = regexp.MustCompile(`<(\w+|=)>`)

func (l *lookupTrial) pick(list ...string) string { return list[l.IntN(len(list))] }

func (l *lookupTrial) expand(template string) string {
	return templateWord.ReplaceAllStringFunc(template, func(word string) string {
		if choices := lookupWords[strings.Trim(word, "<>")]; choices != nil {
			return l.expand(l.pick(choices...))
		}
		table, column := l.column()
		text := fmt.Sprintf("(SELECT %s AS k, right(%[1]s::text, 1) AS o FROM %s", column, table)
		if word != "<Y>" {
			text += " WHERE " + l.predicate(table, column)
		}
		return text + ")"
	})
}

func (l *lookupTrial) column() (table, column string) {
	name := l.pick(l.group...)
	at := strings.LastIndex(name, ".")
	return name[:at], name[at+1:]
}

// predicate prefers the values of users' objects, which are listed first.
func (l *lookupTrial) predicate(table, column string) string {
	values, err := l.run(fmt.Sprintf("SELECT %s FROM %s", column, table))
	harness.NoError(l.t, err)
	values = append(slices.Compact(values), "0")
	value := func() string { return values[l.IntN(min(len(values), 30<<(4*l.IntN(2))))] }
	a, b := value(), value()
	forms := []string{"@ = 'A'", "@ IN ('A', 'B')", "(@ = 'A' OR @ = 'B')", "@ = ANY ('{A,B}')"}
	if strings.HasSuffix(column, "name") || strings.HasSuffix(column, "schema") {
		forms = append(forms, "@ LIKE 'A'", "@ LIKE 'A%'", "@ ILIKE upper('A')", "@ ~ '^(A|B.*)$'", "@ ~ '^A?$'", "upper(@) = upper('A')", "@ IN (VALUES ('A'), ('B'))")
	} else {
		forms = append(forms, "@ IN (SELECT unnest(ARRAY[A, NULL]) UNION ALL VALUES (B))")
	}
	return strings.NewReplacer("ANY", "ANY", "ARRAY", "ARRAY", "ALL", "ALL", "VALUES", "VALUES", "@", column, "A", a, "B", b).Replace(l.pick(forms...))
}

// compare runs random queries with and without lookups.
func (l *lookupTrial) compare(queries int) {
	withRows := 0
	for i := range queries {
		l.group = lookupGroups[[]int{0, 0, 0, 1, 2, 2, 3}[l.IntN(7)]]
		var text string
		switch table, column := l.column(); i % 3 {
		case 0:
			if !strings.Contains(table, ".") {
				table = "pg_catalog." + table // The OIDs of such a query become parameters.
			}
			text = fmt.Sprintf("SELECT * FROM %s WHERE %s", table, l.predicate(table, column))
		case 1:
			text = l.expand("<query>")
		default:
			l.group = lookupGroups[l.IntN(5)/4]
			text = l.expand("SELECT k, <call>, <call>, <call> FROM " + l.pick("<x>", "<x>", "<Y>") + " x")
		}
		got, want := l.outcome("", text), l.outcome("system_lookup", text)
		if diff := cmp.Diff(want, got); diff != "" {
			l.t.Fatalf("%s (-whole +lookup):\n%s", text, diff)
		}
		withRows += min(len(want), 1)
	}
	if withRows < queries/3 {
		l.t.Errorf("only %d of %d queries have rows", withRows, queries)
	}
}

func (l *lookupTrial) outcome(disabled, text string) []string {
	_, err := l.run("SET disabled_rules = " + sqllex.QuoteString(disabled))
	harness.NoError(l.t, err)
	rows, err := l.run(text)
	var sent *pgconn.PgError
	if errors.As(err, &sent) && sent.Code == "42501" || err != nil && harness.SQLState(err) == "42501" {
		return []string{"denied"}
	} else if err != nil {
		l.t.Fatalf("%s, without %q: %v", text, disabled, err)
	}
	slices.Sort(rows)
	return rows
}

func (l *lookupTrial) define(statements int) {
	for range statements {
		_, _ = l.run(l.expand("<definition>")) // Many name a relation that is missing, or that exists.
	}
}

func (l *lookupTrial) must(templates ...string) {
	for _, template := range templates {
		_, err := l.run(l.expand(template))
		harness.NoError(l.t, err)
	}
}

func TestLookupsMatchWholeScans(t *testing.T) {
	for seed := range *lookupSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s, conn := startWithObjects(t)
			random, client := rand.New(rand.NewPCG(uint64(seed), 0)), harness.Dial(t, s.Flight)
			session := func(conn *pgx.Conn) *lookupTrial {
				return &lookupTrial{Rand: random, t: t, run: func(text string) ([]string, error) { return query(t, conn, text) }}
			}
			first, second := session(conn), session(s.connect(t))
			flight := &lookupTrial{Rand: random, t: t, run: func(text string) ([]string, error) { return harness.Query(harness.Context(t), client, text) }}
			first.must("CREATE SCHEMA s_1", "REVOKE pg_all_access FROM PUBLIC")
			for _, l := range []*lookupTrial{first, flight, second} {
				l.define(50)
				l.must("SET search_path = <schema>, <schema>, public")
				l.compare(40)
				l.must("SET ROLE <role>")
				l.compare(40)
				l.must("RESET ROLE")
			}
			second.must("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY", "SELECT count(*) FROM pg_type")
			first.define(30)
			second.compare(30)
			first.must("BEGIN", "CREATE SCHEMA late", "CREATE TABLE late.a (id serial PRIMARY KEY)", "ALTER TABLE public.kinds RENAME TO sorts", "DROP VIEW public.names")
			first.compare(30)
		})
	}
}

// The tables of the system schemas alone give a whole scan more than a hundred rows.
var largeScan = regexp.MustCompile(`(SystemScan .*actual rows=|runtime filters dropped )\d{3}`)

func TestLookups(t *testing.T) {
	_, conn := startWithObjects(t)
	t.Run("joins restrict scans", func(t *testing.T) {
		for _, text := range []string{
			`SELECT attname, typname FROM pg_namespace n JOIN pg_class c ON relnamespace = n.oid JOIN pg_attribute ON attrelid = c.oid
				LEFT JOIN pg_type t ON t.oid = atttypid WHERE nspname LIKE 'shop' AND relname ~ '^(Orders)$'`,
			`SELECT (SELECT collname FROM pg_collation c, pg_type t WHERE c.oid = attcollation AND t.oid = atttypid AND attcollation <> typcollation)
				FROM pg_attribute WHERE attrelid = 'customers'::regclass`,
			"SELECT attname FROM pg_attribute WHERE attrelid = (SELECT oid FROM pg_class WHERE relname = 'kinds')",
			"SELECT relname FROM pg_class WHERE oid IN (SELECT pg_partition_ancestors('kinds') UNION ALL VALUES ('kinds'::regclass))",
			"SELECT attname FROM unnest('{1259}'::oid[]) s (id) JOIN pg_attribute ON attrelid = id",
			"SELECT * FROM pg_class c JOIN (SELECT attrelid, count(*) FROM pg_attribute GROUP BY 1) a ON attrelid = c.oid WHERE relname = 'kinds'",
		} {
			for _, disabled := range []string{"system_lookup", ""} {
				mustExec(t, conn, "SET disabled_rules = "+sqllex.QuoteString(disabled))
				lines, err := query(t, conn, "EXPLAIN ANALYZE "+text)
				if err != nil || slices.ContainsFunc(lines, largeScan.MatchString) != (disabled != "") {
					t.Errorf("without %q: %v\n%s", disabled, err, strings.Join(lines, "\n"))
				}
			}
		}
	})
	t.Run("too many constants restrict nothing", func(t *testing.T) {
		expectRows(t, conn, "SELECT relname FROM generate_series(-100000, 1259::bigint) g JOIN pg_class ON oid::bigint = g WHERE relname ~ 'class'", "pg_class")
	})
	t.Run("a worker gets the whole directory", func(t *testing.T) {
		mustExec(t, conn, "CREATE TABLE wanted AS SELECT 'customers'::regclass::bigint AS id")
		expectRows(t, conn, "SELECT obj_description(id), id::regclass::text FROM wanted WHERE pg_table_is_visible(id) GROUP BY obj_description(id), 2", "Who buys|customers")
	})
	t.Run("copies of a directory are bounded", func(t *testing.T) {
		mustExec(t, conn, "CREATE TABLE asked AS SELECT 1::bigint AS id")
		mustExec(t, conn, "COMMENT ON TABLE asked IS '"+strings.Repeat("x", 60_000)+"'")
		calls := make([]string, 1500)
		for i := range calls {
			calls[i] = fmt.Sprintf("obj_description(id + %d)", i)
		}
		if _, err := query(t, conn, "SELECT "+strings.Join(calls, ",")+" FROM asked"); !strings.Contains(fmt.Sprint(err), "54000") {
			t.Errorf("a plan with 90 MB of comments: %v", err)
		}
	})
	t.Run("queries that differ in an OID", func(t *testing.T) {
		const text = "SELECT relname, 'a = ''1''.' FROM pg_catalog.pg_class WHERE oid = "
		expectRows(t, conn, text+"'1259'", "pg_class|a = '1'.")
		expectRows(t, conn, text+"'1247'", "pg_type|a = '1'.")
		expectRows(t, conn, text+"'1247' AND '01' = '01'", "pg_type|a = '1'.")
		const listed = "SELECT query FROM pg_catalog.pg_stat_activity WHERE state = 'active' AND datid = '16384'"
		expectRows(t, conn, listed, listed)
		_, err := query(t, conn, text+"'1259' AND nothing")
		if got := expectCode(t, err, "42703").Position; int(got) != len(text+"'1259' AND n") {
			t.Errorf("the error is at %d", got)
		}
	})
}
