package tabledef

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
)

// bindDefinition binds an expression that is going to be stored, under the semantics that it will have. It
// returns the expression with fixed time constants. Until the next call, Stored describes that expression.
// The caller defers endDefinition.
func (b *Binder) bindDefinition(n *pgquery.Node, bind func(*pgquery.Node) (planner.Expr, error)) (*pgquery.Node, planner.Expr, error) {
	session, err := b.sessionOf(n)
	if err != nil {
		return nil, nil, err
	}
	b.Semantics, b.Notes.Needed = session.Semantics(), semantics.Skein
	decimals := &b.types.Decimals
	defer func(available bool) { decimals.Available = available }(decimals.Available)
	decimals.Used, decimals.Available = false, decimals.Available && !b.Semantics.Has(semantics.FixedScales)
	e, err := bind(n)
	b.Notes.Needed = b.Notes.Needed.With(semantics.OwnScales, decimals.Used)
	if n = syntax.WithNames(b.Reporter, n); len(b.Notes.Times) == 0 {
		return n, e, err
	}
	n = proto.CloneOf(n)
	fixer := ddltext.NewTimeFixer(b.scalar.Ctx, session)
	for _, constant := range parse.FindAll[*pgquery.A_Const](n) {
		if text := constant.GetSval(); text != nil && constant.Location >= 0 {
			if fixed := fixer.Constant(b.Notes.Times[b.Statement().Offset(constant.Location)]); fixed != "" {
				text.Sval = fixed
			}
		}
	}
	e, err = bind(n) // The first attempt may have failed only because it read the clock.
	return n, e, err
}

// endDefinition returns to the session's semantics, which the comment before an expression may have replaced.
func endDefinition(b *Binder) { b.Semantics = b.session.Semantics() }

// dependsOnWriterZone reports whether a default without variables must still be computed by each write. PostgreSQL converts
// between local times and instants in the writer's time zone.
func (b *Binder) dependsOnWriterZone(n *pgquery.Node, column *catalog.Column) bool {
	if !b.Semantics.Has(semantics.DefaultsInWriterZone) || n.GetAConst() != nil {
		return false
	}
	text, err := parse.FormatExpr(n)
	if err != nil { // An expression that cannot be formatted can only be stored as its value.
		return false
	}
	trial := *column
	trial.Default, trial.NumericRules = semantics.Mark(text, b.Semantics), b.Semantics.Numerics()
	var values []planner.Expr
	for _, zone := range []string{"Pacific/Kiritimati", "Pacific/Pago_Pago", "Europe/Berlin"} {
		value, err := querybind.StoredDefault(b.scalar.Ctx, querybind.Session{Zone: zone}, &trial)
		if err != nil {
			return false
		}
		if values = append(values, value); !planner.EqualExpr(value, values[0]) {
			return b.Follows(semantics.DefaultsInWriterZone)
		}
	}
	return false
}

// formatLike returns the SQL of an expression with the rules of a stored one.
func formatLike(n *pgquery.Node, stored string) (string, error) {
	_, rules := semantics.Cut(stored)
	text, err := parse.FormatExpr(n)
	return semantics.Mark(text, rules), err
}

// NumericsOf returns the numeric rules under which an expression that has been bound is stored.
func NumericsOf(b *Binder, n *pgquery.Node) catalog.NumericRules {
	session, _ := b.sessionOf(n) // Binding has checked the comment.
	return session.Semantics().Numerics()
}

// isCaseVariant reports whether a comment lets a new column differ from another only in case, as SHOW CREATE writes it.
func isCaseVariant(c *creation, def *pgquery.ColumnDef) bool {
	session, err := ddltext.SessionAt(c.Statement().Text, c.Statement().Offset(def.Location), c.session)
	return err == nil && !session.Semantics().Has(semantics.PreserveNames) && c.table.Column(def.Colname) < 0
}
