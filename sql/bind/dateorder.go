package bind

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/exec/scalar/dateorder"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/datesurvey"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
)

// SentDates returns the order of the dates that a session sends as text, in parameters and rows: auto, dmy, mdy or ymd.
// It returns "" outside DuckDB's dialect, where the month is first.
func SentDates(s Session) string {
	if !s.Semantics().Has(semantics.DuckDBExpressions) {
		return ""
	}
	return cmp.Or(s.DateOrder, string(dateorder.Auto))
}

// withMonthFirstConstants returns a binder for a second attempt, if a constant such as 12.31.2024 has shown that the first
// one has misread a constant such as 02.01.2024. Otherwise it returns nil.
func (b *binder) withMonthFirstConstants(params []arrow.DataType) *binder {
	if !b.Types.Dates.HasMisreadConstant() {
		return nil
	}
	second := newBinder(b.Ctx, b.Statement(), b.Session, b.Env.Catalog, params)
	second.Types.Dates.MonthFirstConstants = true
	return second
}

// decideDates sets the order of day and month in the casts of a bound statement, and gives notices of what it has guessed.
func (b *binder) decideDates(bound Statement) error {
	for _, text := range b.Types.Dates.Notices {
		querybind.Notice(b.Resolver, text)
	}
	if b.Types.Dates.HasFixed && storesCasts(bound) {
		querybind.Notice(b.Resolver, "a cast from text in this definition reads 03/04/2024 with the month first and 03.04.2024 with "+
			"the day first, whatever other rows or "+dateorder.Setting+" say; strptime with a format decides")
	}
	if !b.Semantics.Has(semantics.DuckDBExpressions) && !b.Types.Dates.HasOpen() && len(b.Files.Opened) == 0 {
		return nil
	}
	parts := datesurvey.Statement{MayDefer: b.Session.MayDeferSurvey && canRunAgain(bound)}
	if explain, ok := bound.(*Explain); ok {
		bound, parts.IsOnlyPlanned = explain.Statement, !explain.Analyze
	}
	_, parts.IsQuery = bound.(*Query)
	if c, ok := bound.(*CreateTableAs); ok && c.steps != nil {
		bound = c.Steps()
	}
	if with, ok := bound.(*ModifyingWith); ok {
		for _, step := range with.Steps {
			parts.Unfilled = append(parts.Unfilled, step.Rows)
		}
	}
	_, err := bound.substitute(&substitution{
		check: func(plan planner.Node) error {
			parts.Plans = append(parts.Plans, plan)
			return nil
		},
		checkExpr: func(e planner.Expr) { parts.Exprs = append(parts.Exprs, e) },
	})
	if err != nil {
		return err
	}
	return b.dates.Settle(parts)
}

// canRunAgain reports whether a kind of statement leaves nothing behind if it fails, and reads nothing from its client.
func canRunAgain(s Statement) bool {
	switch s.(type) {
	case *Query, *Insert, *Update, *Delete, *Merge, *LockRows, *ModifyingWith, *CreateTableAs, *CopyTo:
		return true
	}
	return false
}

// storesCasts reports whether a statement defines expressions whose results are stored one row at a time.
func storesCasts(s Statement) bool {
	if view, ok := s.(*CreateTableAs); ok {
		return view.Create.Table.Maintained()
	}
	_, isTable := s.(*CreateTable)
	return isTable
}

// alteredDateOrders returns the order of day and month for each column that an ALTER TABLE converts to dates, by name.
// The conversions are bound later, when no query can run, so this binds each USING as a query of the table.
func (b *binder) alteredDateOrders(stmt *pgquery.AlterTableStmt) (map[string]dateorder.Order, error) {
	if !b.Semantics.Has(semantics.DuckDBExpressions) {
		return nil, nil
	}
	orders := map[string]dateorder.Order{}
	for _, item := range stmt.Cmds {
		cmd := item.GetAlterTableCmd()
		def := cmd.GetDef().GetColumnDef()
		if cmd.Subtype != pgquery.AlterTableType_AT_AlterColumnType || def.RawDefault == nil {
			continue
		}
		if to, err := sqltype.Resolve(b.Reporter, def.TypeName); err != nil || !dateorder.HasDates(to.DataType) {
			continue
		}
		trial := newBinder(b.Ctx, b.Statement(), b.Session, b.Env.Catalog, nil)
		trial.Types.Dates.Converting(cmd.Name)
		rows, err := trial.SelectStmt(selectConverted(stmt.Relation, def), nil)
		if err != nil || trial.Resolver.Denied() != nil { // The plan of the statement reports what is wrong.
			continue
		}
		orders[cmd.Name], err = trial.dates.Decide(rows.Node)
		if err != nil {
			return nil, err
		}
	}
	return orders, nil
}

// selectConverted returns the query of the new values of a column.
func selectConverted(table *pgquery.RangeVar, def *pgquery.ColumnDef) *pgquery.SelectStmt {
	cast := &pgquery.Node{Node: &pgquery.Node_TypeCast{TypeCast: &pgquery.TypeCast{Arg: def.RawDefault, TypeName: def.TypeName, Location: def.Location}}}
	return &pgquery.SelectStmt{
		TargetList:  []*pgquery.Node{pgquery.MakeResTargetNodeWithVal(cast, def.Location)},
		FromClause:  []*pgquery.Node{{Node: &pgquery.Node_RangeVar{RangeVar: table}}},
		Op:          pgquery.SetOperation_SETOP_NONE,
		LimitOption: pgquery.LimitOption_LIMIT_OPTION_DEFAULT,
	}
}
