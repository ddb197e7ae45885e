package routine

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/gateway/internal/plpgsql"
	"skein/internal/types/datum"
	"skein/planner"
	"skein/sql/bind"
	"skein/sql/parse"
	"skein/sqlstate"
)

// maxFormulas bounds each of the caches of formulas. A full one starts again.
const maxFormulas = 4096

// formulas caches what a Run has bound outside statements. Each entry is valid for one scope and one version of the catalog.
type formulas struct {
	// scope identifies those two. It is "" if they may have changed.
	scope       string
	expressions map[formulaKey]*formula
	types       map[typeKey]*bind.VariableType
}

// formulaKey identifies an expression of a program by its node, and one that the Run has written by its text.
type formulaKey struct {
	scope string
	node  *plpgsql.SQL
	text  string
}

type typeKey struct {
	scope    string
	variable *plpgsql.Variable
}

// formula is an expression whose inputs are the columns of one row.
type formula struct {
	// evaluator is nil for an expression that needs a statement.
	evaluator []*exec.Evaluator
	result    arrow.DataType
	inputs    []*input
}

// outdate notes that the settings, the role or the catalog may have changed.
func (c *formulas) outdate() { c.scope = "" }

func (r *Run) scopeKey(ctx context.Context) (_ string, err error) {
	if r.formulas.scope == "" {
		r.formulas.scope, err = r.Compiler.ScopeVersion(ctx, r.tx)
	}
	return r.formulas.scope, err
}

func remember[K comparable, V any](cache *map[K]V, key K, v V) {
	if *cache == nil || len(*cache) >= maxFormulas {
		*cache = map[K]V{}
	}
	(*cache)[key] = v
}

// namedType resolves the type of a variable that is not declared like another variable.
func (r *Run) namedType(ctx context.Context, v *plpgsql.Variable) (*bind.VariableType, error) {
	scope, err := r.scopeKey(ctx)
	if known := r.formulas.types[typeKey{scope, v}]; known != nil || err != nil {
		return known, err
	}
	var t bind.VariableType
	_, err = r.Compiler.BindValue(ctx, r.env(), nil, new(names), func(b bind.ValueBinder) (err error) {
		if v.Type.SQL != "" {
			t, err = b.Type(v.Type.SQL)
		} else {
			t, err = b.ColumnType(v.Type.Column)
		}
		return err
	})
	if v.Type.IsRow && (sqlstate.CodeOf(err) == sqlstate.UndefinedObject || err == nil && t.Fields == nil) {
		err = sqlstate.New(sqlstate.UndefinedTable, "relation %s does not exist", v.Type.SQL)
	}
	if err != nil {
		return nil, err
	}
	if v.Type.Array {
		t = t.Array()
	}
	remember(&r.formulas.types, typeKey{scope, v}, &t)
	return &t, nil
}

// byFormula computes an expression over the variables in n. It reports false if that needs a statement. bindTo is called if
// the cache has no formula for the present types.
func (r *Run) byFormula(ctx context.Context, key formulaKey, n *names, bindTo formulaBinder) (_ value, done bool, err error) {
	key.scope, err = r.scopeKey(ctx)
	if err != nil {
		return value{}, false, err
	}
	known := r.formulas.expressions[key]
	row, fits := known.inputRow(n)
	if !fits {
		var lasts bool
		if known, lasts, err = r.newFormula(ctx, n, bindTo); err != nil {
			return value{}, false, err
		}
		if lasts || known.evaluator == nil {
			remember(&r.formulas.expressions, key, known)
		}
		row, fits = known.inputRow(n)
	}
	if !fits || known.evaluator == nil {
		return value{}, false, nil
	}
	result := valueOf(nil, known.result)
	err = exec.EvalInPieces(ctx, r.Budget, known.evaluator, row, func(b *columnar.Batch) error {
		result.Value = datum.At(b.Cols[0], 0)
		return nil
	})
	return result, true, err
}

// formulaBinder says how to bind a formula. bind returns nil for an expression that needs a statement.
type formulaBinder struct {
	statement func() (*parse.Statement, error)
	bind      func(bind.ValueBinder) (planner.Expr, error)
}

func (r *Run) newFormula(ctx context.Context, n *names, how formulaBinder) (_ *formula, lasts bool, err error) {
	stmt, err := how.statement()
	if err != nil {
		return nil, false, err
	}
	var e planner.Expr
	n.asColumns = true
	lasts, err = r.Compiler.BindValue(ctx, r.env(), stmt, n, func(b bind.ValueBinder) (err error) {
		e, err = how.bind(b)
		return err
	})
	if err != nil || e == nil {
		return new(formula), false, err
	}
	fields := make([]arrow.Field, len(n.inputs))
	for i, in := range n.inputs {
		fields[i] = arrow.Field{Type: catalog.PhysicalType(in.constant.DataType), Nullable: true}
		in.constant = &planner.Literal{DataType: in.constant.DataType} // The cache must not keep the value.
	}
	evaluator, err := exec.Compile(e, arrow.NewSchema(fields, nil))
	return &formula{[]*exec.Evaluator{evaluator}, e.Type(), n.inputs}, lasts, err
}

// inputRow returns the present values of a formula's inputs. It reports false if one has another type, or f is nil.
func (f *formula) inputRow(n *names) (_ *columnar.Batch, fits bool) {
	if f == nil {
		return nil, false
	}
	row := &columnar.Batch{Len: 1, Cols: make([]*columnar.Vector, len(f.inputs))}
	for i, in := range f.inputs {
		v, _, err := n.valueOf(in)
		if err != nil || !sameType(v.DataType, in.constant.DataType) {
			return nil, false // Binding the expression again reports the error.
		}
		constant, err := v.literal()
		if err == nil {
			row.Cols[i], err = exec.ConstVector(constant, 1)
		}
		if err != nil {
			return nil, false
		}
	}
	return row, true
}

// compute evaluates SQL that the Run has written, over the numbered arguments. See bind.ValueBinder.Formula.
func (r *Run) compute(ctx context.Context, text string, args ...value) (value, error) {
	statement := func() (*parse.Statement, error) {
		parsed, err := parse.WithoutPlaceholders(text)
		if err != nil {
			return nil, err
		}
		return parsed[0], nil
	}
	key := formulaKey{text: text + " " + typeID(args[0].DataType)}
	return required(r.byFormula(ctx, key, &names{numbered: args}, formulaBinder{statement, bind.ValueBinder.Formula}))
}

// required is for a formula that no statement could compute either.
func required(v value, done bool, err error) (value, error) {
	if err == nil && !done {
		err = sqlstate.New(sqlstate.FeatureNotSupported, "this use of a value in a routine is not supported").WithHint("Cast the value to text.")
	}
	return v, err
}

// constantRow returns the expressions of a query that reads nothing, or nil.
func constantRow(query planner.Node) []planner.Expr {
	project, _ := query.(*planner.Project)
	if project == nil {
		return nil
	}
	if source, _ := project.Input.(*planner.Values); source == nil || len(source.Rows) != 1 {
		return nil
	}
	for _, e := range project.Exprs {
		if !bind.IsSelfContained(e) || !planner.ColumnsWithin(e, 0, 0) {
			return nil
		}
	}
	return project.Exprs
}

// evaluateConstants computes a result of constantRow.
func (r *Run) evaluateConstants(ctx context.Context, exprs []planner.Expr) (row []planner.Literal, err error) {
	evaluators := make([]*exec.Evaluator, len(exprs))
	for i, e := range exprs {
		evaluators[i], err = exec.Compile(e, nil)
		if err != nil {
			return nil, err
		}
	}
	err = exec.EvalInPieces(ctx, r.Budget, evaluators, &columnar.Batch{Len: 1}, func(b *columnar.Batch) error {
		for i, e := range exprs {
			row = append(row, planner.Literal{Value: datum.At(b.Cols[i], 0), DataType: e.Type()})
		}
		return nil
	})
	return row, err
}
