// Package randomsql generates seeded random statements that define and change a database.
//
// The generator keeps no model. It draws from the catalog that the caller passes in, so the
// server may refuse a statement.
package randomsql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/internal/types/coltype"
)

// Generator makes one history.
type Generator struct {
	random *rand.Rand
	names  int
	now    *metastore.MetaSnapshot
	deck   []step // what is left of a round through all steps
}

// New returns the generator of a seed.
func New(seed uint64) *Generator { return &Generator{random: rand.New(rand.NewPCG(seed, 0))} }

// Next returns a statement for a database with that catalog, and the name of its kind.
func (g *Generator) Next(now *metastore.MetaSnapshot) (kind, statement string) {
	g.now = now
	if len(g.tables()) < 2 {
		return "create table", g.createTable(nil)
	}
	for statement == "" {
		if len(g.deck) == 0 {
			for _, s := range steps {
				g.deck = append(g.deck, slices.Repeat([]step{s}, s.weight)...)
			}
			g.random.Shuffle(len(g.deck), func(i, j int) { g.deck[i], g.deck[j] = g.deck[j], g.deck[i] })
		}
		kind, statement = g.deck[0].kind, g.deck[0].make(g, pick(g, g.tables()...))
		g.deck = g.deck[1:]
	}
	return kind, statement
}

// Probe returns an INSERT of one row. It uses no default, so equal tables answer it alike.
func (g *Generator) Probe(t *catalog.Table) string { return g.insertRows(t, 1, false) }

func pick[T any](g *Generator, from ...T) (none T) {
	if len(from) == 0 {
		return none
	}
	return from[g.random.IntN(len(from))]
}

func (g *Generator) oneIn(n int) bool { return g.random.IntN(n) == 0 }

// maybe returns text once in n calls.
func (g *Generator) maybe(n int, text string) string {
	if g.oneIn(n) {
		return text
	}
	return ""
}

func (g *Generator) newName() string {
	g.names++
	return sqllex.QuoteName(fmt.Sprint(pick(g, oddNames...), g.names))
}

func (g *Generator) schema() string {
	if len(g.now.Schemas) == 0 || g.oneIn(2) {
		return catalog.DefaultSchema
	}
	return sqllex.QuoteName(pick(g, g.now.Schemas...).Name)
}

func (g *Generator) newRelation() string { return g.schema() + "." + g.newName() }

func (g *Generator) tables() []*catalog.Table {
	return slices.DeleteFunc(slices.Clone(g.now.Tables), func(t *catalog.Table) bool { return t.View != nil })
}

func (g *Generator) relation() *catalog.Table {
	return pick(g, slices.Concat(g.now.Tables, g.now.Views)...)
}

// view returns a view or a materialized view, or nil.
func (g *Generator) view() *catalog.Table {
	return pick(g, slices.DeleteFunc(slices.Concat(g.now.Tables, g.now.Views), func(t *catalog.Table) bool { return t.View == nil })...)
}

func (g *Generator) column(t *catalog.Table) string {
	return sqllex.QuoteName(pick(g, t.Columns...).Name)
}

// columnOf returns a column whose type begins with one of some texts, or "".
func (g *Generator) columnOf(t *catalog.Table, types ...string) string {
	var names []string
	for _, c := range t.Columns {
		name := catalog.TypeName(c.Type)
		if c.Generated == "" && !strings.HasSuffix(name, "]") && slices.ContainsFunc(types, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			names = append(names, sqllex.QuoteName(c.Name))
		}
	}
	return pick(g, names...)
}

func (g *Generator) sequence() string {
	if q := pick(g, g.now.Sequences...); q != nil {
		return sqllex.QuoteName(q.Schema) + "." + sqllex.QuoteName(q.Name)
	}
	return ""
}

func (g *Generator) role() string {
	if len(g.now.Users) == 0 {
		return ""
	}
	return sqllex.QuoteName(pick(g, g.now.Users...).Name)
}

func (g *Generator) grantee() string {
	if g.oneIn(5) {
		return strings.ToUpper(privilege.Public)
	}
	return g.role()
}

// constraint returns the name of one of a table's constraints or indexes, or "".
func (g *Generator) constraint(t *catalog.Table) string {
	var names []string
	for _, k := range t.Checks {
		names = append(names, sqllex.QuoteName(k.Name))
	}
	for _, x := range t.Indexes {
		names = append(names, sqllex.QuoteName(x.Name))
	}
	for _, k := range t.ForeignKeys {
		names = append(names, sqllex.QuoteName(k.Name))
	}
	if len(t.PrimaryKey) > 0 {
		names = append(names, sqllex.QuoteName(t.PrimaryKeyName()))
	}
	return pick(g, names...)
}

// value returns a constant for a column.
func (g *Generator) value(t *catalog.Table, at int) string {
	c := &t.Columns[at]
	values := byType[catalog.TypeName(c.Type)]
	if enum, ok := c.Type.(*coltype.EnumType); ok {
		values = texts(pick(g, enum.Values...).Label)
	}
	switch {
	case t.TTL != nil && t.TTL.Column == t.ColumnID(at): // No row may expire while two databases are compared.
		return "'2999-01-01'"
	case len(values) == 0 || c.Nullable && g.oneIn(5):
		return "NULL"
	case slices.Contains(t.PrimaryKey, at) && slices.Contains([]string{"integer", "bigint", "smallint", "text"}, catalog.TypeName(c.Type)) && !g.oneIn(4):
		return sqllex.QuoteString(fmt.Sprint(g.random.IntN(1000)))
	}
	value := pick(g, values...)
	if c.MaxLength > 0 && len(value) > c.MaxLength+2 && !g.oneIn(8) {
		return values[0]
	}
	return value
}

// sql formats a statement. It is "" if an argument is, because the database lacks such an object.
func sql(format string, args ...any) string {
	if slices.Contains(args, any("")) {
		return ""
	}
	return fmt.Sprintf(format, args...)
}
