package randomsql

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/sqllex"
)

// object returns a type or function that passes a test, and its quoted name. They are nil and "" if there is none.
func (g *Generator) object(is func(*catalog.Object) bool) (*catalog.Object, string) {
	o := pick(g, slices.DeleteFunc(slices.Clone(g.now.Objects), func(o *catalog.Object) bool { return !is(o) })...)
	if o == nil {
		return nil, ""
	}
	return o, sqllex.QuoteName(o.Schema) + "." + sqllex.QuoteName(o.Name)
}

// moveOrDrop returns a statement that applies to every kind of object.
func (g *Generator) moveOrDrop(object string) string {
	return pick(g, "ALTER "+object+" RENAME TO "+g.newName(), "ALTER "+object+" SET SCHEMA "+g.schema(), sql("ALTER %s OWNER TO %s", object, g.role()),
		"COMMENT ON "+object+" IS "+pick(g, words...), "REVOKE ALL ON "+object+" FROM PUBLIC", "DROP "+object+" CASCADE")
}

// RenameMark is what each rename appends to an enum label. No other value has it.
const RenameMark = "~"

func (g *Generator) enum(t *catalog.Table) string {
	o, name := g.object(func(o *catalog.Object) bool { return o.Enum != nil })
	if o == nil {
		name = g.newRelation()
		return "CREATE TYPE " + name + " AS ENUM ('low', 'it''s', 'high'); " + alter(t, "ADD COLUMN %s %s DEFAULT 'low'", g.newName(), name)
	}
	old := pick(g, o.Enum.Values...).Label
	label, other := sqllex.QuoteString(old), pick(g, "'a b'", "'ü'", "'mid'", "'top'")
	rename := sql("ALTER TYPE %s RENAME VALUE %s TO %s", name, label, sqllex.QuoteString(old+RenameMark))
	return pick(g, rename, rename, sql("ALTER TYPE %s ADD VALUE %s BEFORE %s", name, other, label), g.moveOrDrop("TYPE "+name),
		alter(t, "ADD COLUMN %s %s", g.newName(), name+pick(g, "", " DEFAULT "+label, "[] DEFAULT ARRAY["+label+"::"+name+"]")))
}

func (g *Generator) domain(t *catalog.Table) string {
	o, name := g.object(func(o *catalog.Object) bool { return o.Domain != nil })
	if o == nil {
		name = g.newRelation()
		return "CREATE DOMAIN " + name + " AS integer DEFAULT 5 CHECK (VALUE <> 4); " + alter(t, "ADD COLUMN %s %s", g.newName(), name)
	}
	return pick(g, alter(t, "ADD COLUMN %s %s", g.newName(), name), g.moveOrDrop("DOMAIN "+name),
		"ALTER DOMAIN "+name+pick(g, " SET DEFAULT 6", " ADD CHECK (VALUE <> 2) NOT VALID", " SET NOT NULL"))
}

func (g *Generator) function(t *catalog.Table) string {
	definition := "(x text) RETURNS text LANGUAGE sql IMMUTABLE RETURN x || " + pick(g, words...)
	o, name := g.object(func(o *catalog.Object) bool { return o.Function != nil })
	if o == nil {
		return "CREATE FUNCTION " + g.newRelation() + definition
	}
	return pick(g, "CREATE OR REPLACE FUNCTION "+name+definition, g.moveOrDrop("FUNCTION "+name), alter(t, "ADD COLUMN %s text DEFAULT %s('d')", g.newName(), name),
		sql("CREATE VIEW %s AS SELECT %s(%s::text) AS f FROM %s", g.newRelation(), name, g.column(t), Name(t)))
}

func (g *Generator) policy(t *catalog.Table) string {
	for _, other := range g.tables() {
		if other.RowSecurity == nil || len(other.RowSecurity.Policies) == 0 || g.oneIn(2) {
			continue
		}
		policy := "POLICY " + sqllex.QuoteName(pick(g, other.RowSecurity.Policies...).Name) + " ON " + Name(other)
		return pick(g, "DROP "+policy, "ALTER "+policy+" RENAME TO "+g.newName(), "ALTER "+policy+" USING ("+g.column(other)+" IS NULL)",
			alter(other, "%s ROW LEVEL SECURITY", pick(g, "FORCE", "DISABLE")))
	}
	return sql("CREATE POLICY %s ON %s AS %s FOR %s TO %s USING (%s::text <> current_user); %s", g.newName(), Name(t), pick(g, "PERMISSIVE", "RESTRICTIVE"),
		pick(g, "ALL", "SELECT", "UPDATE"), pick(g, g.grantee(), "PUBLIC"), g.column(t), alter(t, "ENABLE ROW LEVEL SECURITY"))
}

func (g *Generator) changeRole(t *catalog.Table) string {
	role := g.role()
	return pick(g, sql("ALTER ROLE %s %s", role, pick(g, "PASSWORD 'new'", "BYPASSRLS", "NOINHERIT", "CONNECTION LIMIT 9", "VALID UNTIL '2999-01-01'", "SET statement_timeout = '1h'")),
		sql("GRANT SELECT (%s) ON %s TO %s", g.column(t), Name(t), role), sql("DROP OWNED BY %[1]s CASCADE; DROP ROLE %[1]s", role))
}
