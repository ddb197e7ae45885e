package querybind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/reflect/protoreflect"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// workingTable is what a recursive term reads under the name of its own query: the rows of the previous iteration.
type workingTable struct {
	id     planner.CommonID
	name   string
	fields []arrow.Field
	traits []typecheck.Traits // of the first term
	// traversal is nil without SEARCH and CYCLE.
	traversal *traversal
}

func (w *workingTable) scan() *Output {
	fields := append([]arrow.Field(nil), w.fields...)
	return &Output{Node: &planner.WorkingScan{ID: w.id, Name: w.name, Fields: arrow.NewSchema(w.fields, nil)}, Fields: fields, traits: w.traits}
}

// isRecursive reports whether a WITH query names itself, and checks that it does
// so where it may.
func (b *WithBinder) isRecursive(c *cte) (bool, error) {
	if !c.recursive || c.query == nil {
		return false, nil
	}
	anywhere := &selfReferences{Reporter: b.Reporter, name: c.name, counting: true}
	_ = anywhere.search(c.query.ProtoReflect(), "")
	if anywhere.count == 0 {
		return false, nil
	}
	q := c.query
	if q.Op != pgquery.SetOperation_SETOP_UNION {
		return false, b.ErrorAt(sqlstate.InvalidRecursion, c.location,
			"the recursive query %q must have the form: non-recursive term UNION [ALL] recursive term", c.name)
	}
	for clause, there := range map[string]bool{
		"UNION BY NAME": b.Statement().Marker(q) != "",
		"ORDER BY":      len(q.SortClause) > 0, "LIMIT": q.LimitCount != nil, "OFFSET": q.LimitOffset != nil,
		"FOR UPDATE or FOR SHARE": len(q.LockingClause) > 0,
	} {
		if there {
			return false, b.Unsupported(c.location, "%s in a recursive query", clause)
		}
	}
	check := &selfReferences{Reporter: b.Reporter, name: c.name}
	if err := check.search(q.Larg.ProtoReflect(), "its non-recursive term"); err != nil {
		return false, err
	}
	if err := check.search(q.Rarg.ProtoReflect(), ""); err != nil {
		return false, err
	}
	if q.WithClause != nil {
		if err := check.search(q.WithClause.ProtoReflect(), "a subquery"); err != nil {
			return false, err
		}
	}
	return true, nil
}

// selfReferences looks for a WITH query's name in its own text.
type selfReferences struct {
	*syntax.Reporter
	name     string
	counting bool // only count the references, and allow them anywhere
	count    int
}

// search walks a syntax tree. place names the enclosing construct if references are forbidden there, and is otherwise
// empty.
func (s *selfReferences) search(m protoreflect.Message, place string) error {
	switch n := m.Interface().(type) {
	case *pgquery.RangeVar:
		return s.reference(n, place)
	case *pgquery.SelectStmt:
		return s.selectStmt(n, place)
	case *pgquery.JoinExpr:
		return s.join(n, place)
	case *pgquery.SubLink:
		if n.Testexpr != nil {
			if err := s.search(n.Testexpr.ProtoReflect(), place); err != nil {
				return err
			}
		}
		if place == "" {
			place = "a subquery"
		}
		return s.search(n.Subselect.ProtoReflect(), place)
	}
	return s.fields(m, place)
}

// fields goes through all parts of a syntax node.
func (s *selfReferences) fields(m protoreflect.Message, place string) error {
	var err error
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		if f.Kind() != protoreflect.MessageKind {
			return true
		}
		if !f.IsList() {
			err = s.search(v.Message(), place)
			return err == nil
		}
		for i := range v.List().Len() {
			if err = s.search(v.List().Get(i).Message(), place); err != nil {
				return false
			}
		}
		return true
	})
	return err
}

func (s *selfReferences) reference(r *pgquery.RangeVar, place string) error {
	if r.Schemaname != "" || !syntax.SameName(s.Reporter, r.Relname, s.name) {
		return nil
	}
	s.count++
	switch {
	case s.counting:
		return nil
	case place != "":
		return s.ErrorAt(sqlstate.InvalidRecursion, r.Location, "the recursive reference to query %q must not be within %s", s.name, place)
	case s.count > 1:
		return s.ErrorAt(sqlstate.InvalidRecursion, r.Location, "there must not be more than one recursive reference to query %q", s.name)
	}
	return nil
}

// selectStmt searches a query. A nested WITH query may hide the name. The operands of INTERSECT and EXCEPT restrict
// references, because they need all rows at once.
func (s *selfReferences) selectStmt(q *pgquery.SelectStmt, place string) error {
	for _, n := range q.GetWithClause().GetCtes() {
		if n.GetCommonTableExpr().GetCtename() == s.name {
			return nil
		}
	}
	if place != "" {
		return s.fields(q.ProtoReflect(), place)
	}
	left, right := "", ""
	switch q.Op {
	case pgquery.SetOperation_SETOP_INTERSECT:
		if q.All {
			left, right = "INTERSECT", "INTERSECT"
		}
	case pgquery.SetOperation_SETOP_EXCEPT:
		right = "EXCEPT"
		if q.All {
			left = right
		}
	default:
		return s.fields(q.ProtoReflect(), place)
	}
	if err := s.search(q.Larg.ProtoReflect(), left); err != nil {
		return err
	}
	return s.search(q.Rarg.ProtoReflect(), right)
}

// join searches a join. The null-extended side of an outer join must not have a reference, because it needs all rows at
// once.
func (s *selfReferences) join(j *pgquery.JoinExpr, place string) error {
	left, right := place, place
	if place == "" {
		switch j.Jointype {
		case pgquery.JoinType_JOIN_LEFT:
			right = "an outer join"
		case pgquery.JoinType_JOIN_RIGHT:
			left = "an outer join"
		case pgquery.JoinType_JOIN_FULL:
			left, right = "an outer join", "an outer join"
		}
	}
	if err := s.search(j.Larg.ProtoReflect(), left); err != nil {
		return err
	}
	if err := s.search(j.Rarg.ProtoReflect(), right); err != nil {
		return err
	}
	if j.Quals == nil {
		return nil
	}
	return s.search(j.Quals.ProtoReflect(), place)
}

// recursion binds a WITH query that names itself.
func (b *WithBinder) recursion(c *cte) (*Output, error) {
	q := c.query
	restore, err := b.With(q.WithClause)
	defer restore()
	if err != nil {
		return nil, err
	}
	seed, err := b.queries.SelectStmt(q.Larg, nil)
	if err != nil {
		return nil, err
	}
	fields := append([]arrow.Field(nil), seed.Fields...)
	if err := b.renameFields(c, fields); err != nil {
		return nil, err
	}
	for i := range fields {
		fields[i].Nullable = true
		fields[i].Type = b.recursiveType(fields[i].Type)
	}
	node := &planner.Recursive{ID: b.build.NewCTEID(), Name: c.name, Distinct: !q.All}
	node.Seed, err = b.asColumns(c, seed, fields)
	if err != nil {
		return nil, err
	}
	walk, err := b.traversal(c, fields)
	if err != nil {
		return nil, err
	}
	c.working = &workingTable{id: node.ID, name: c.name, traversal: walk}
	for i, f := range seed.Fields {
		c.working.traits = append(c.working.traits, typecheck.Traits{Number: seed.Traits(i).Resolved(f.Type).Number, Plain: true, Order: seed.Traits(i).Order})
	}
	defer func() { c.working = nil }()
	term := q.Rarg
	if walk != nil {
		node.Seed, err = walk.extend(node.Seed)
		if err != nil {
			return nil, err
		}
		for _, added := range node.Seed.Schema().Fields()[len(fields):] {
			fields = append(fields, arrow.Field{Name: added.Name, Type: added.Type, Nullable: true})
		}
		if term, err = walk.term(c); err != nil {
			return nil, err
		}
	}
	step, err := b.recursiveTerm(c, term, fields)
	if err != nil {
		return nil, err
	}
	for walk == nil && b.takeDoubles(seed, step, fields) {
		node.Seed, err = b.asColumns(c, seed, fields)
		if err != nil {
			return nil, err
		}
		if step, err = b.recursiveTerm(c, term, fields); err != nil {
			return nil, err
		}
	}
	node.Fields = arrow.NewSchema(fields, nil)
	node.Step, err = b.asColumns(c, step, fields)
	if err == nil && walk != nil {
		node.Step, err = walk.extend(node.Step)
	}
	return &Output{Node: node, Fields: fields, traits: eitherTraits(seed, step)}, err
}

// recursiveTerm binds the term that reads the working table. If it puts other texts into a column of CHAR(n),
// that column of fields gets the common type, and the term is bound again.
func (b *WithBinder) recursiveTerm(c *cte, term *pgquery.SelectStmt, fields []arrow.Field) (*Output, error) {
	c.working.fields = fields
	for {
		step, err := b.queries.SelectStmt(term, typesOf(fields))
		if err != nil {
			return nil, err
		}
		if len(step.Fields) != len(fields) {
			return nil, b.ErrorAt(sqlstate.SyntaxError, c.location, "each UNION query must have the same number of columns")
		}
		widened := false
		for i, f := range fields {
			common, ok := sqltype.Common(f.Type, step.Fields[i].Type)
			if ok && arrow.TypeEqual(common, f.Type) && !sqltype.SameCharacters(common, f.Type) {
				fields[i].Type, widened = common, true
			}
		}
		if !widened {
			return withoutFloats(b, step, fields), nil
		}
	}
}

// takeDoubles changes the columns of a recursion that start with numerics and continue with doubles to doubles, and reports
// whether there are any. Release 0.5 has stored such queries, because it computed roots and logarithms as doubles.
func (b *WithBinder) takeDoubles(seed, step *Output, fields []arrow.Field) (changed bool) {
	for i, f := range seed.Fields {
		next := step.Fields[i].Type
		leaf, _ := coltype.Leaf(next)
		startsWithNumerics := coltype.HasNumeric(f.Type) && coltype.HasNumeric(fields[i].Type)
		if startsWithNumerics && leaf.ID() == arrow.FLOAT64 && !b.BindsWithout(compat.Functions7) {
			fields[i].Type, changed = next, true
		}
	}
	return changed
}

// recursiveType returns the type of a recursion's column, given its type in the first term. A DECIMAL gets the greatest
// precision, and at least the scale of a plain NUMERIC, to leave room for later iterations.
func (b *WithBinder) recursiveType(dt arrow.DataType) arrow.DataType {
	if plain := typecheck.AsNumeric(dt); plain != dt && b.types.Decimals.OwnScales() {
		return plain
	}
	if !sqltype.IsDecimal(dt) {
		return sqltype.WithoutPrecision(dt)
	}
	return catalog.Decimal(catalog.MaxDecimalPrecision, max(int(sqltype.AsDecimal(dt).Scale), b.types.Decimals.UnboundedScale()))
}

func typesOf(fields []arrow.Field) []arrow.DataType {
	out := make([]arrow.DataType, len(fields))
	for i, f := range fields {
		out[i] = f.Type
	}
	return out
}

// keepsDates reports whether a recursion that starts with a date converts the timestamps of its term to dates, as DuckDB
// does. The sum of a date and an interval is a timestamp.
func (b *WithBinder) keepsDates(term, first arrow.DataType) bool {
	return term.ID() == arrow.TIMESTAMP && first.ID() == arrow.DATE32 && !b.BindsWithout(compat.NewerForms) && b.Follows(semantics.DuckDBFunctions)
}

// asColumns converts the rows of a recursion's term to its columns. A type that
// the first term cannot hold is an error.
func (b *WithBinder) asColumns(c *cte, rows *Output, fields []arrow.Field) (planner.Node, error) {
	p := &planner.Project{Input: rows.Node}
	for i, f := range rows.Fields {
		e := planner.Expr(ir.Column(i, f))
		if b.keepsDates(f.Type, fields[i].Type) {
			e = typecheck.CastIfNeeded(e, fields[i].Type)
		} else if common, ok := sqltype.Common(f.Type, fields[i].Type); !ok || !sqltype.IsDecimalOrNumeric(common) && !arrow.TypeEqual(common, fields[i].Type) {
			return nil, b.ErrorAt(sqlstate.DatatypeMismatch, c.location,
				"column %d of the recursive query %q has type %s in its non-recursive term but %s in its recursive term",
				i+1, c.name, catalog.TypeName(fields[i].Type), catalog.TypeName(f.Type)).
				WithHint("Cast the column of the non-recursive term to the type that both can have.")
		}
		if sqltype.IsInteger(fields[i].Type) && sqltype.IsDecimalOrNumeric(f.Type) {
			e = typecheck.CastIfNeeded(e, coltype.FixedType(sqltype.WithFixed(f.Type, coltype.Numeric)))
			e = &planner.Call{Func: "recursive integer", Args: []planner.Expr{e}, DataType: e.Type(), Null: f.Nullable}
		}
		converted, err := b.types.Convert(e, fields[i].Type)
		if err != nil {
			return nil, err
		}
		p.Exprs, p.Names = append(p.Exprs, converted), append(p.Names, fields[i].Name)
	}
	return p, nil
}

// readsItself reports whether a FROM list refers directly, and not through a subquery, to a recursive query that is
// being bound.
func (b *WithBinder) readsItself(items []*pgquery.Node) bool {
	for _, n := range items {
		if j := n.GetJoinExpr(); j != nil && b.readsItself([]*pgquery.Node{j.Larg, j.Rarg}) {
			return true
		}
		if r := n.GetRangeVar(); r != nil {
			if c := b.findCTE(r); c != nil && c.working != nil {
				return true
			}
		}
	}
	return false
}

// readsOuterRecursion reports whether n reads the working table of a recursion around it.
// inner lists the recursions to ignore.
func readsOuterRecursion(n planner.Node, inner ...planner.CommonID) bool {
	switch n := n.(type) {
	case *planner.WorkingScan:
		return !slices.Contains(inner, n.ID)
	case *planner.Recursive:
		inner = append(inner, n.ID)
	}
	return slices.ContainsFunc(n.Inputs(), func(in planner.Node) bool { return readsOuterRecursion(in, inner...) })
}
