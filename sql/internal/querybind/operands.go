package querybind

import (
	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/funcbind"
	"skein/sql/internal/infobind"
	"skein/sql/internal/jsonbind"
	"skein/sql/internal/opbind"
	"skein/sql/internal/typecheck"
)

// operandBinder binds the operands of a construct in a given place. ExprBinder implements it.
type operandBinder interface {
	Expr(*pgquery.Node, *ExprContext) (planner.Expr, error)
	exprs([]*pgquery.Node, *ExprContext) ([]planner.Expr, error)
}

// operands lets the packages that bind families of expressions bind their operands. It
// hides the scope and the clause from them.
type operands struct {
	b *ExprBinder
	c *ExprContext
}

func (o operands) Expr(n *pgquery.Node) (planner.Expr, error)      { return o.b.Expr(n, o.c) }
func (o operands) Exprs(n []*pgquery.Node) ([]planner.Expr, error) { return o.b.exprs(n, o.c) }
func (o operands) SubLink(l *pgquery.SubLink) (planner.Expr, error) {
	return o.b.sublinks.sublink(l, o.c)
}
func (o operands) Now(location int32) planner.Expr { return o.b.now(location) }
func (o operands) Step(exprs int) error            { return o.b.step(exprs) }
func (o operands) RecordType() *arrow.StructType   { return o.c.record }
func (o operands) HasCatalog() bool                { return o.b.sublinks.bindSubquery != nil }

func (o operands) FuncCall(f *pgquery.FuncCall) (planner.Expr, error) {
	first := len(o.b.pending)
	e, err := o.b.funcCall(f, o.c)
	if err != nil {
		return nil, err
	}
	if shape := (traitRules{o.b.types.Traits, o.b.pending[first:]}).nestedShape(f, e); !shape.IsZero() {
		o.b.types.Shapes.Set(e, shape)
	}
	return e, nil
}

func (o operands) SetOf(list planner.Expr, location int32) (planner.Expr, error) {
	return o.b.setOf(list, o.c, location)
}

func (o operands) NullRow(table *pgquery.Node, location int32) (planner.Expr, error) {
	star := pgquery.MakeColumnRefNode([]*pgquery.Node{pgquery.MakeAStarNode()}, location)
	all, err := o.b.sublinks.bindSubquery(&pgquery.SelectStmt{
		TargetList: []*pgquery.Node{pgquery.MakeResTargetNodeWithVal(star, location)},
		FromClause: []*pgquery.Node{table}, Op: pgquery.SetOperation_SETOP_NONE,
	}, location)
	if err != nil {
		return nil, err
	}
	var fields []arrow.Field
	for _, f := range all.Node.Schema().Fields() {
		fields = append(fields, arrow.Field{Name: f.Name, Type: f.Type, Nullable: true})
	}
	return o.b.types.Traits.Set(&planner.Literal{DataType: arrow.StructOf(fields...)}, typecheck.Traits{Fields: &all.traits}), nil
}

func (o operands) FitRecord(row, like planner.Expr, location int32) (planner.Expr, error) {
	return fitRecord(o.b, row, like.Type(), o.b.types.Traits.Of(like), location)
}

func (b *ExprBinder) operators(c *ExprContext) operatorBinder {
	return operatorBinder{opbind.New(b.Reporter, b.types, b.build, operands{b, c}), b, c}
}

func (b *ExprBinder) functions(c *ExprContext) *funcbind.Binder {
	return funcbind.New(b.Reporter, b.types, b.build, operands{b, c})
}

func (b *ExprBinder) json(c *ExprContext) *jsonbind.Binder {
	return jsonbind.New(b.Reporter, b.types, operands{b, c})
}

func (b *ExprBinder) info(c *ExprContext) *infobind.Binder {
	caller := infobind.Caller{
		User: b.session.User, Login: b.session.Login, Schema: CurrentSchema(b.session), InView: b.names.view != nil, InTable: c.stored,
		PostgresCatalog: b.postgresCatalog() && !c.stored, ReadsNoSettings: b.names.readsNoSettings,
	}
	ctx, env := b.Ctx, b.Env
	if d := b.names.definer; d != nil {
		env = d.env
	}
	if v := b.names.caller; v != nil && (v.ACL.OwnerName() != privilege.System || b.names.definer != nil) {
		ctx, caller = bindenv.AsOwner(ctx, v.ACL.OwnerName()), caller.As(privilege.Shown(v.ACL.OwnerName()))
	}
	return infobind.New(ctx, b.Reporter, b.types, b.build, operands{b, c}, env, caller)
}
