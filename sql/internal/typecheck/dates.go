package typecheck

import (
	"cmp"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/exec/scalar/arrayfn"
	"skein/internal/exec/scalar/dateorder"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ir"
)

// Dates has the rule of DuckDB's dialect for the order of day and month in a cast from text. It puts a call before each
// such cast, which rewrites the text. Once the statement is bound, the values of a column may change that call's order.
type Dates struct {
	// Order is the session's choice, or "" for none.
	Order dateorder.Order
	// Varies says that the text may mean something else in each execution. That does not hold for an index, a generated
	// column, a policy or a maintained view, which therefore ignore Order and the values of the column.
	Varies bool
	// Columns has the orders that were found for the columns that an ALTER TABLE converts, by name.
	Columns map[string]dateorder.Order
	// HasFixed says that some cast of a column was bound without Varies.
	HasFixed bool
	// MonthFirstConstants gives that order to all constants of the statement's own text. See HasMisreadConstant.
	MonthFirstConstants bool
	// Notices has what was guessed about constants.
	Notices []string

	types     *Checker
	open      map[planner.Expr]*DateRewrite // by the second argument of the call
	constants dateorder.Evidence            // of the statement's own text
	// placeholder stands for the result of beforeTry, which needs no second rewrite.
	placeholder planner.Expr
	// unstored says that a part of a definition is evaluated only once.
	unstored bool
}

// DateRewrite is a call that rewrites a text for a cast, and whose order may still change.
type DateRewrite struct {
	Order dateorder.Order
	// IsChosen says that Order is the session's. Only the option of a file may change it then.
	IsChosen bool

	arguments []*planner.Literal
}

// Set changes the order of the call in all plans that have it.
func (r *DateRewrite) Set(o dateorder.Order) {
	r.Order = o
	if len(r.arguments) == 1 {
		r.arguments[0].Value = string(o)
		return
	}
	r.arguments[0].Value, r.arguments[1].Value = o.Replacement()
}

// HasOpen reports whether Open finds some call.
func (d *Dates) HasOpen() bool { return len(d.open) > 0 }

// Open returns the rewrite that a call stands for, if the source of its first argument may choose its order, or else nil.
func (d *Dates) Open(call *planner.Call) *DateRewrite {
	if len(call.Args) < 2 {
		return nil
	}
	return d.open[call.Args[1]]
}

// Converting applies the rules of a query to the new values of an altered column, until restore is called.
func (d *Dates) Converting(column string) (restore func()) {
	wasOrder, varied := d.Order, d.Varies
	d.Order, d.Varies, d.unstored = cmp.Or(d.Columns[column], d.Order), true, true
	return func() { d.Order, d.Varies, d.unstored = wasOrder, varied, false }
}

func (d *Dates) mayApply(from, to arrow.DataType) bool {
	return d.types.report.Semantics.Has(semantics.DuckDBExpressions) && dateorder.Parses(from, to)
}

// applies must be called only where the meaning differs from that in release 0.6.
func (d *Dates) applies() bool {
	report := d.types.report
	if d.unstored && !report.Statement().IsStored() {
		return true
	}
	return report.FollowsVersion(compat.DayFirstDates) && report.FollowsDuckDB()
}

// AsTexts returns a type with text in place of its dates, if the dialect's rule applies to those. Otherwise it returns nil.
func (d *Dates) AsTexts(dt arrow.DataType) arrow.DataType {
	if !d.mayApply(catalog.Text, dt) || !d.applies() {
		return nil
	}
	return dateorder.AsTexts(dt)
}

// beforeCast returns the expression to cast to a type in place of e.
func (d *Dates) beforeCast(e planner.Expr, to arrow.DataType) planner.Expr {
	if !d.mayApply(e.Type(), to) {
		return e
	}
	l, isConstant := e.(*planner.Literal)
	if !isConstant {
		isRewritten := planner.ContainsExpr(e, func(x planner.Expr) bool { return x == d.placeholder })
		if isRewritten || !d.applies() {
			return e
		}
		return rewritten(e, to, false, d.rewriteColumn)
	}
	order := d.constantOrder(l, to)
	if order == dateorder.MDY {
		return e
	}
	return rewritten(e, to, false, func(text planner.Expr) planner.Expr { // The gateway folds this call, so it needs no gate.
		return textCall(dateorder.RewriteFunc, text, &planner.Literal{Value: string(order), DataType: catalog.Text})
	})
}

// beforeTry is beforeCast for TRY_CAST, and for an expression that is no constant.
func (d *Dates) beforeTry(e planner.Expr, to arrow.DataType) planner.Expr {
	if !d.mayApply(e.Type(), to) || !d.applies() {
		return e
	}
	return rewritten(e, to, true, d.rewriteColumn)
}

// monthFirst is beforeCast for a string constant, whose result is a text again.
func (d *Dates) monthFirst(text *planner.Literal, to arrow.DataType) (*planner.Literal, error) {
	e := d.beforeCast(text, to)
	if e == planner.Expr(text) {
		return text, nil
	}
	return ir.Evaluate(CastIfNeeded(e, catalog.Text))
}

// constantOrder returns the order in which to read a constant.
func (d *Dates) constantOrder(l *planner.Literal, to arrow.DataType) dateorder.Order {
	own, isStored := evidenceOf(l, to), d.types.report.Statement().IsStored()
	switch {
	case own == 0:
		return dateorder.MDY
	case d.Order != "" && d.Varies && !isStored:
		return d.Order
	}
	order := own.Alone()
	if order == dateorder.Auto && own.HasDots() && !d.applies() {
		order = dateorder.MDY
	}
	if isStored {
		return order
	}
	d.constants |= own
	if d.MonthFirstConstants && d.Varies {
		order = dateorder.MDY
	}
	d.noteGuess(l, own, order)
	return order
}

// HasMisreadConstant reports whether one constant with dots has the month first, and another one has got the day first.
func (d *Dates) HasMisreadConstant() bool {
	showsMonthFirst := d.constants.Alone() == dateorder.MDY
	return d.Varies && !d.MonthFirstConstants && showsMonthFirst && d.constants.Differ(dateorder.Auto, dateorder.MDY)
}

// noteGuess adds the notices about the first constant that has any.
func (d *Dates) noteGuess(l *planner.Literal, own dateorder.Evidence, order dateorder.Order) {
	if willFail := own.Order() != own.Alone(); willFail || d.Notices != nil {
		return
	}
	subject := "a constant"
	if text, ok := l.Value.(string); ok {
		subject = fmt.Sprintf("%.40q", text)
	}
	if d.Varies {
		d.Notices = own.Notices(subject, order)
	} else {
		d.Notices = own.NoticesWith(subject, order, "in a definition, only a date such as 2024-03-25 decides")
	}
}

// evidenceOf returns the evidence of the texts in a constant that a cast to a type reads as dates.
func evidenceOf(l *planner.Literal, to arrow.DataType) (e dateorder.Evidence) {
	if text, ok := l.Value.(string); ok && dateorder.IsDated(to) {
		return dateorder.EvidenceOf([]byte(text))
	}
	if l.Value == nil || !dateorder.Parses(l.DataType, to) {
		return 0
	}
	if l.DataType.ID() == arrow.STRING {
		var err error
		if l, err = ir.Evaluate(&planner.Cast{Arg: l, DataType: arrayfn.PrintedType(to)}); err != nil {
			return 0 // The cast reports it.
		}
	}
	partners, _ := coltype.PairParts(l.DataType, to)
	for i, part := range l.Parts() {
		e |= evidenceOf(part, coltype.Parts(to)[partners[min(i, len(partners)-1)]])
	}
	return e
}

// rewriteColumn returns the call that rewrites a text which is no constant.
func (d *Dates) rewriteColumn(text planner.Expr) planner.Expr {
	name, rewrite := dateorder.RewriteFunc, &DateRewrite{arguments: []*planner.Literal{{DataType: catalog.Text}}}
	if !d.types.report.IsOpen(compat.DayFirstDates) {
		name, rewrite.arguments = "regexp_replace", append(rewrite.arguments, &planner.Literal{DataType: catalog.Text})
	}
	if d.Varies {
		rewrite.Set(cmp.Or(d.Order, dateorder.Auto))
		rewrite.IsChosen, d.open[rewrite.arguments[0]] = d.Order != "", rewrite
	} else {
		rewrite.Set(dateorder.Auto)
		d.HasFixed = true
	}
	return textCall(name, text, rewrite.arguments...)
}

// Evidence returns an expression for the dateorder.Evidence of a text. While workers may lack that function, it returns
// one for the date in the text.
func (d *Dates) Evidence(text planner.Expr) planner.Expr {
	if d.types.report.IsOpen(compat.DayFirstDates) {
		return &planner.Call{Func: dateorder.EvidenceFunc, Args: []planner.Expr{text}, DataType: catalog.Integer, Null: text.Nullable()}
	}
	pattern := &planner.Literal{Value: dateorder.LeadingDate, DataType: catalog.Text}
	return textCall("regexp_replace", text, pattern, &planner.Literal{Value: `\1`, DataType: catalog.Text})
}

func textCall(name string, text planner.Expr, constants ...*planner.Literal) planner.Expr {
	call := &planner.Call{Func: name, Args: []planner.Expr{text}, DataType: catalog.Text, Null: text.Nullable()}
	for _, constant := range constants {
		call.Args = append(call.Args, constant)
	}
	return call
}

// rewritten applies rewrite to each text in e that a cast to a type reads as a date. With try, each step gives NULL
// where it fails.
func rewritten(e planner.Expr, to arrow.DataType, try bool, rewrite func(text planner.Expr) planner.Expr) planner.Expr {
	apply := func(step func(planner.Expr) planner.Expr) planner.Expr {
		if try {
			return trySteps(step(&planner.Column{DataType: e.Type(), Null: true}), e)
		}
		return step(e)
	}
	switch from := e.Type(); {
	case !dateorder.Parses(from, to):
		return e
	case dateorder.IsDated(to):
		return apply(rewrite)
	case from.ID() == arrow.STRING:
		split := func(text planner.Expr) planner.Expr {
			return &planner.Cast{Arg: text, DataType: arrayfn.PrintedType(to)}
		}
		return rewritten(apply(split), to, try, rewrite)
	case from.ID() == arrow.LIST:
		return mapElements(e, rewritten(elementOf(e), coltype.Parts(to)[0], try, rewrite))
	}
	value, row := planner.LetValue(0, e), &planner.Call{Func: "row"}
	partners, _ := coltype.PairParts(e.Type(), to)
	for i, at := range partners {
		row.Args = append(row.Args, rewritten(Field(value, i), coltype.Parts(to)[at], try, rewrite))
	}
	row.DataType = coltype.MapParts(e.Type(), func(i int, _ arrow.DataType) arrow.DataType { return row.Args[i].Type() })
	return planner.Let([]planner.Expr{e}, NullWith(row, value))
}
