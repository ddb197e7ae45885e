package tabledef

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/ir"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
)

// declareType gives a column the type of its definition.
func declareType(b *Binder, c *catalog.Column, def *pgquery.ColumnDef) error {
	// SHOW CREATE TABLE names the rules before a type that depends on them.
	session, err := ddltext.SessionAt(b.Statement().Text, b.Statement().Offset(def.TypeName.Location), b.session.WithSemantics(b.Semantics))
	if err != nil {
		return err
	}
	defer func(outer semantics.Set) { b.Semantics = outer }(b.Semantics)
	b.Semantics = b.Semantics.WithPart(semantics.NumericRules|semantics.ValueRules, session.Semantics())
	t, err := sqltype.ResolveStored(b.Reporter, def.TypeName)
	switch {
	case err != nil:
		return err
	case t.RoundsIntervals() && t.IntervalField != "second": // Such fields change how COPY would have to read a text.
		return b.Unsupported(def.TypeName.Location, "interval %s as a column type", t.Declared.Fields).WithHint("Declare it as interval, and cast the values.")
	case t.RoundsIntervals():
		err = syntax.RequireGate(b.Reporter, compat.DeclaredTypes, def.TypeName.Location, "an interval with a precision")
	}
	c.Domain, c.MaxLength = t.Domain, t.MaxLength
	if t.Domain == nil {
		c.Type, c.Declared = b.types.Decimals.Declared(t).DataType, b.declaration(c.Name, def, t)
		c.ArrowType = cmp.Or(sqltype.MapsOf(def.TypeName).Remembered(), c.ArrowType)
	} else {
		c.Type, c.Declared = t.DataType, t.Domain.Domain.Base.Declared
		c.Declared.Collation = cmp.Or(collationName(def.CollClause.GetCollname()), c.Declared.Collation)
	}
	return cmp.Or(err, sqltype.CheckCollation(b.Reporter, def.CollClause.GetCollname(), t.DataType, def.CollClause.GetLocation()))
}

// declaration returns what a column records of its definition, which has the type t. Until the
// upgrade is finalized, that is nothing.
func (b *Binder) declaration(name string, def *pgquery.ColumnDef, t sqltype.Type) catalog.Declared {
	d := t.OfColumn()
	if !querybind.Declares(b.lookup) {
		if client := b.lookup.Env.Session.Notices; client != nil && b.Semantics.Has(semantics.ExactDeclarations) && d.Text != "" {
			client.Notice(fmt.Sprintf("column %q is declared as %s, but becomes %s while the cluster's upgrade is not finalized; run skein admin upgrade finalize, then ALTER COLUMN ... TYPE",
				name, d.Text, ddltext.ColumnType(&catalog.Column{Type: t.DataType, MaxLength: t.MaxLength})))
		}
		return catalog.Declared{}
	}
	d.Plain = t.Unbounded && b.Semantics.Has(semantics.PostgresNumerics)
	d.Collation = collationName(def.CollClause.GetCollname())
	if b.Semantics.Has(semantics.ExactDeclarations) {
		// This tells a VARCHAR(n) from a CHAR(n) of release 0.4, which a dump prints alike. See typecheck.MayBePadded.
		if t.Declared.Text == catalog.Varchar && b.Statement().Tree.GetCreateDomainStmt() == nil && !querybind.RestoresDump(b.lookup) {
			d.Text = catalog.Varchar
		}
		return d
	}
	// Over Flight, CHAR(n) means VARCHAR(n), and the precision of a timestamp is rounded up. The grammar qualifies the
	// keyword CHAR with a schema, but not the name bpchar.
	if d.Text == catalog.Char && len(def.TypeName.Names) > 1 {
		d.Text = ""
	}
	if leaf, _ := coltype.Leaf(t.DataType); leaf.ID() == arrow.TIMESTAMP && !b.Semantics.Has(semantics.ExactTimePrecision) {
		d.Precise, d.Digits = false, 0
	}
	return d
}

// collationName returns the name in a COLLATE clause without its schema, or "" for the default.
func collationName(names []*pgquery.Node) string {
	if parts := syntax.Strings(names); len(parts) > 0 && parts[len(parts)-1] != "default" {
		return parts[len(parts)-1]
	}
	return ""
}

// keepsValues reports whether a column's new declaration leaves all its values and their meaning as they are.
func keepsValues(was, now *catalog.Column) bool {
	switch {
	case !arrow.TypeEqual(was.Type, now.Type), now.MaxLength > 0 && (was.MaxLength == 0 || was.MaxLength > now.MaxLength):
		return false
	case now.Declared.OID:
		return was.Declared.OID
	case now.Declared.Text == catalog.Char:
		return was.Declared.Text == catalog.Char
	case now.Declared.Precise && now.Declared.Digits%3 != 0, now.Declared.Precise && now.Declared.Digits < 6 && !isDecimal(now.Type):
		return was.Declared.Precise && was.Declared.Digits <= now.Declared.Digits && was.Declared.Fields == now.Declared.Fields
	}
	return true
}

func isDecimal(dt arrow.DataType) bool {
	leaf, _ := coltype.Leaf(dt)
	return sqltype.IsDecimal(leaf)
}

// withWrittenDefault returns a column whose default is SQL of a PostgreSQL session.
func (b *Binder) withWrittenDefault(column *catalog.Column, text string) *catalog.Column {
	out, rules := *column, semantics.PostgreSQL.With(semantics.OwnScales, b.types.Decimals.Available)
	out.Default, out.NumericRules = semantics.Mark(text, rules), rules.Numerics()
	return &out
}

// writtenDefault returns the SQL of a constant default, for the system tables that PostgreSQL clients read. It returns
// "" if those clients would see the same text without it, or if the SQL could have another value in the session that
// restores a dump.
func (b *Binder) writtenDefault(n *pgquery.Node, column *catalog.Column, value *planner.Literal) string {
	operand := n
	if cast := n.GetTypeCast(); cast != nil {
		operand = cast.Arg
	}
	constant := operand.GetAConst()
	if !b.Semantics.Has(semantics.ExactDeclarations) || !querybind.Declares(b.lookup) || coltype.HasEnum(column.Type) ||
		constant.GetIsnull() || constant.GetSval() != nil && !sqltype.IsNumber(column.Type) {
		return ""
	}
	if b.Notes.Needed.Version() != 0 { // The text could not record the version that it needs.
		return ""
	}
	text, err := parse.FormatExpr(n)
	if err != nil || text == sqltype.FormatLiteral(value) {
		return ""
	}
	for _, zone := range []string{"Asia/Tokyo", "America/Lima"} {
		e, err := querybind.StoredDefault(b.scalar.Ctx, querybind.Session{Zone: zone}, b.withWrittenDefault(column, text))
		if err != nil {
			return ""
		}
		if l, err := ir.Evaluate(e); err != nil || !planner.EqualExpr(l, value) {
			return ""
		}
	}
	return text
}

// clockDefault recognizes ('now'::text)::type, which old versions of PostgreSQL print for CURRENT_DATE and similar
// functions, and which TypeORM writes. It returns the same cast of now(), or nil, and the text that the catalog shows.
func (b *Binder) clockDefault(n *pgquery.Node) (clock *pgquery.Node, written string) {
	outer := n.GetTypeCast()
	inner := outer.GetArg().GetTypeCast()
	if inner.GetArg().GetAConst().GetSval().GetSval() != "now" || !slices.Equal(syntax.Strings(inner.TypeName.Names), []string{"text"}) || outer.TypeName.ArrayBounds != nil {
		return nil, ""
	}
	precision, names := "", syntax.Strings(outer.TypeName.Names)
	if mods := outer.TypeName.Typmods; len(mods) == 1 {
		precision = fmt.Sprintf("(%d)", mods[0].GetAConst().GetIval().GetIval())
	}
	name, ok := map[string]string{
		"date": "date", "time": "time" + precision + " without time zone", "timetz": "time" + precision + " with time zone",
		"timestamp": "timestamp" + precision + " without time zone", "timestamptz": "timestamp" + precision + " with time zone",
	}[names[len(names)-1]]
	if !ok {
		return nil, ""
	}
	if querybind.Declares(b.lookup) {
		written = "('now'::text)::" + name
	}
	now := pgquery.MakeFuncCallNode([]*pgquery.Node{pgquery.MakeStrNode("now")}, nil, inner.Location)
	return &pgquery.Node{Node: &pgquery.Node_TypeCast{TypeCast: &pgquery.TypeCast{Arg: now, TypeName: outer.TypeName, Location: outer.Location}}}, written
}
