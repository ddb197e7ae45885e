package tabledef

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// BoundIndex has the expressions of an index, over the columns of its table.
type BoundIndex struct {
	Parts []planner.Expr
	// Where is nil unless the index is partial.
	Where planner.Expr
}

// Covers reports whether the index certainly has all rows that satisfy a condition, which may be nil.
func (x BoundIndex) Covers(condition planner.Expr) bool {
	return x.Where == nil || ir.Implies(cmp.Or[planner.Expr](condition, planner.BoolLiteral(true)), x.Where)
}

func (x BoundIndex) exprs() []planner.Expr {
	if x.Where == nil {
		return x.Parts
	}
	return append(slices.Clip(x.Parts), x.Where)
}

// BindIndex binds the stored expressions of a computed index.
func BindIndex(ctx context.Context, t *catalog.Table, x catalog.Index) (out BoundIndex, err error) {
	stored := func(text string, predicate bool) (planner.Expr, error) {
		return querybind.BindStored(ctx, querybind.Session{Zone: x.Zone, NumericRules: x.NumericRules}, text, x.Calls, func(b *querybind.ExprBinder, n *pgquery.Node) (planner.Expr, error) {
			return b.IndexPart(n, t, x, predicate)
		})
	}
	out.Parts = make([]planner.Expr, len(x.Parts))
	for i, text := range x.Parts {
		out.Parts[i], err = stored(text, false)
		if err != nil {
			return out, err
		}
	}
	if x.Where != "" {
		out.Where, err = stored(x.Where, true)
	}
	return out, err
}

// byteClasses are the operator classes that compare text by its bytes, as every index does.
var byteClasses = []string{"text_ops", "varchar_ops", "bpchar_ops", "text_pattern_ops", "varchar_pattern_ops", "bpchar_pattern_ops"}

// elementExpr returns an element of an index or of ON CONFLICT as an expression.
func (c *creation) elementExpr(elem *pgquery.IndexElem, location int32) (*pgquery.Node, error) {
	if err := c.OnlyFields(elem, "name", "expr", "collation", "opclass", "ordering", "nulls_ordering"); err != nil {
		return nil, err
	}
	if class := strings.Join(syntax.Strings(elem.Opclass), "."); class != "" && !slices.Contains(byteClasses, strings.TrimPrefix(class, "pg_catalog.")) {
		return nil, c.Unsupported(location, "the operator class %q", class).WithHint("Leave it out. " + trigramHint)
	}
	if elem.Expr != nil {
		return elem.Expr, sqltype.CheckCollation(c.Reporter, elem.Collation, nil, location)
	}
	at, err := c.ordinal(elem.Name, location)
	if err == nil {
		err = sqltype.CheckCollation(c.Reporter, elem.Collation, c.table.Columns[at].Type, location)
	}
	if err != nil {
		return nil, err
	}
	return pgquery.MakeColumnRefNode([]*pgquery.Node{pgquery.MakeStrNode(c.table.Columns[at].Name)}, location), nil
}

// defineIndex returns the unnamed index that has some elements and a predicate, which may be nil.
func (c *creation) defineIndex(elements []*pgquery.Node, where *pgquery.Node, options catalog.IndexOptions) (catalog.Index, error) {
	x, plain := catalog.Index{Zone: c.session.Zone, NumericRules: c.session.Semantics().Numerics(), Options: options}, where == nil
	var exprs []*pgquery.Node
	store := func(n *pgquery.Node, predicate bool) (string, error) {
		exprs = append(exprs, n)
		defer endDefinition(c.Binder)
		n, e, err := c.bindDefinition(n, func(n *pgquery.Node) (planner.Expr, error) { return c.immutable(n, x, predicate) })
		if err != nil {
			return "", err
		}
		session, err := c.sessionOf(n)
		if err != nil {
			return "", err
		}
		// The parts share these two settings, and each part names only those that it needs.
		if session.Zone != c.session.Zone {
			x.Zone = session.Zone
		}
		if rules := session.Semantics().Numerics(); rules != c.session.Semantics().Numerics() {
			x.NumericRules = rules
		}
		_, column := e.(*planner.Column)
		plain = plain && column && n.GetColumnRef() != nil
		text, ids, err := c.rowSQL(n)
		x.Columns = append(x.Columns, slices.DeleteFunc(ids, func(id int) bool { return slices.Contains(x.Columns, id) })...)
		return text, err
	}
	x.Parts = make([]string, len(elements))
	for i, elem := range elements {
		n, err := c.elementExpr(elem.GetIndexElem(), -1)
		if err == nil {
			x.Parts[i], err = store(n, false)
		}
		if err != nil {
			return x, err
		}
	}
	// A keyless index may name a column twice, with different classes. Only Parts can hold that.
	if repeats := x.Keyless() && len(x.Columns) < len(elements); plain && !repeats {
		return catalog.Index{Columns: x.Columns, Options: options}, nil
	}
	var err error
	if where != nil {
		x.Where, err = store(where, true)
	}
	if err == nil {
		x.Calls, err = c.calls("an index", true, exprs...)
	}
	meaning := fmt.Appendf(nil, "%q %q %q %q", x.Parts, x.Where, x.Zone, x.NumericRules)
	if x.Calls != nil && err == nil {
		var bodies []byte
		bodies, err = json.Marshal(x.Calls)
		meaning = append(meaning, bodies...)
	}
	for _, e := range catalog.EnumsOf(c.table.Columns) { // After a rename, the same label may mean another value.
		meaning = append(meaning, catalog.TypeDefinition(e)...)
	}
	sum := sha256.Sum256(meaning)
	x.Digest = hex.EncodeToString(sum[:12])
	return x, err
}

// immutable binds an expression of an index, and refuses one whose value does not follow from the row.
func (c *creation) immutable(n *pgquery.Node, x catalog.Index, predicate bool) (planner.Expr, error) {
	if err := c.selfContained(n, "an index"); err != nil {
		return nil, err
	}
	e, err := c.scalar.IndexPart(n, c.table, x, predicate)
	if err != nil {
		return nil, err
	}
	if readsCatalog(n) || planner.IsVolatile(e) || planner.HasParams(e) || querybind.NeedsSession(e) || c.scalar.ReadsSession(n) {
		return nil, c.ErrorAt(sqlstate.InvalidObjectDefinition, syntax.Location(n), "the expressions of an index must be immutable").
			WithHint("They cannot read the clock, the session, the catalog or random numbers.")
	}
	return e, c.ignoresLabels(n, e, "an index")
}

// checkComputed checks a computed or keyless index against the present types of its columns.
func checkComputed(ctx context.Context, t *catalog.Table, x catalog.Index) error {
	// To detect a dependency on the time zone, bind in two zones. The binder writes the zone into each expression that
	// depends on it.
	var in [2]BoundIndex
	for i, zone := range []string{"Asia/Tokyo", "America/Lima"} {
		var err error
		x.Zone = zone
		in[i], err = BindIndex(ctx, t, x)
		if err != nil {
			return err
		}
	}
	if !slices.EqualFunc(in[0].exprs(), in[1].exprs(), func(a, b planner.Expr) bool { return planner.EqualExpr(withoutInstants(a), withoutInstants(b)) }) {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "the expressions of index %q must be immutable, but one depends on the session's time zone", x.Name).
			WithHint("Name the zone, as in (created AT TIME ZONE 'UTC')::date.")
	}
	if x.Keyless() {
		_, err := IndexClasses(ctx, t, x)
		return err
	}
	for i, part := range in[0].Parts {
		if !sqltype.IsKey(part.Type()) {
			return sqlstate.New(sqlstate.FeatureNotSupported, "%.200s of type %s in an index is not supported", x.Parts[i], catalog.TypeName(part.Type())).
				WithHint("Index a scalar, such as the text that ->> returns.")
		}
	}
	return nil
}

// withoutInstants replaces the timestamp constants by NULL. Their values do not vary, because the index records its
// time zone.
func withoutInstants(e planner.Expr) planner.Expr {
	return ir.Replace(e, func(e planner.Expr) planner.Expr {
		if in, ok := e.(*planner.InList); ok {
			return withoutInstants(in.Arg)
		}
		if l, ok := e.(*planner.Literal); ok && l.DataType.ID() == arrow.TIMESTAMP {
			return &planner.Literal{DataType: l.DataType}
		}
		return nil
	})
}
