package bind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
)

// Arrow and Parquet have no type whose values have their own scale. A numeric therefore leaves for them as the type that the
// same expression has under fixed scales, as in release 0.5. A second binding of the statement finds those types.

// withFixedScales returns a binder for that second binding. If it fails, the statement is one that fixed scales
// cannot express, and its numerics keep the default Fixed type.
func withFixedScales(b *binder, stmt *parse.Statement, params []arrow.DataType) *binder {
	return secondBinder(b, stmt, b.Session.Semantics()|semantics.FixedScales, params)
}

// secondBinder returns a binder with other semantics for a statement that b has bound. It repeats no notice.
func secondBinder(b *binder, stmt *parse.Statement, s semantics.Set, params []arrow.DataType) *binder {
	second := newBinder(b.Ctx, stmt, b.Session.WithSemantics(s), b.Env.Catalog, params)
	second.ReadsNoRows, second.Files.Known, second.Env.Session.Notices = b.ReadsNoRows, b.Files.Opened, nil
	second.SkipCalls(b.SkipsCalls())
	return second
}

// setFixedTypes gives the numerics among a statement's results, or the columns of its new table, their Fixed types.
// It returns the types of the parameters, with theirs.
func setFixedTypes(b *binder, stmt *parse.Statement, bound Statement, declared []arrow.DataType) (params []arrow.DataType) {
	params = b.Types.Params.Types()
	_, exports := bound.(*CopyTo)
	leaves := exports || createdTable(bound) != nil || !b.Semantics.Has(semantics.PostgresResults)
	if !b.Types.Decimals.Used || !leaves || !slices.ContainsFunc(append(outputTypes(bound), params...), coltype.HasNumeric) {
		return params
	}
	second := withFixedScales(b, stmt, declared)
	fixed, err := second.statement(stmt.Tree)
	if err != nil {
		return params
	}
	if c := createdTable(bound); c != nil {
		c.setFixedTypes(createdTable(fixed))
	} else if schema := resultSchemaOf(bound); schema != nil {
		*schema = retyped(*schema, withFixed(outputTypes(bound), outputTypes(fixed)))
	}
	return withFixed(params, second.Types.Params.Types())
}

// setFixedTypes takes the Fixed types from the statement as it is under fixed scales. Where those depend on the size of the
// values, it keeps the Fallback, so that a Flight client can read the table.
func (c *CreateTableAs) setFixedTypes(fixed *CreateTableAs) {
	types := withFixed(outputTypes(c), outputTypes(fixed))
	if fixed.Fallback != nil {
		c.Fallback = new(*c)
		c.Fallback.setFixedTypes(fixed.Fallback)
		checked := ir.Identity(c.Source)
		for i, dt := range outputTypes(c.Fallback) {
			if !arrow.TypeEqual(coltype.FixedType(dt), coltype.FixedType(types[i])) {
				checked.Exprs[i] = typecheck.InFixedRange(checked.Exprs[i], types[i])
			}
		}
		c.Source = checked
	}
	table := *c.Create.Table
	table.Columns = slices.Clone(table.Columns)
	for i, dt := range types {
		table.Columns[i].Type = dt
	}
	c.Create = new(*c.Create)
	c.Create.Table = &table
}

// setFixedColumns is setFixedTypes for the columns of a view. bind binds its query.
func setFixedColumns(b *binder, columns []catalog.Column, bind func(*binder) ([]catalog.Column, error)) {
	if !b.Types.Decimals.Used {
		return
	}
	if fixed, err := bind(withFixedScales(b, b.Statement(), nil)); err == nil && len(fixed) == len(columns) {
		for i := range columns {
			columns[i].Type = sqltype.WithFixed(columns[i].Type, fixed[i].Type)
		}
	}
}

// describedQuery binds a query whose types a statement lists.
func describedQuery(b *binder, query *pgquery.SelectStmt) (*Query, error) {
	q, err := b.query(query)
	if err != nil || b.Semantics.Has(semantics.PostgresResults) {
		return q, err
	}
	if b.Types.Decimals.Used {
		if fixed, err := withFixedScales(b, b.Statement(), nil).query(query); err == nil {
			q.Schema = retyped(q.Schema, withFixed(outputTypes(q), outputTypes(fixed)))
		}
	}
	q.Schema = fixedSchema(q.Schema)
	return q, nil
}

func withFixed(types, fixed []arrow.DataType) []arrow.DataType {
	types = slices.Clone(types)
	for i := range min(len(types), len(fixed)) {
		types[i] = sqltype.WithFixed(types[i], fixed[i])
	}
	return types
}

func createdTable(s Statement) *CreateTableAs {
	switch s := s.(type) {
	case *CreateTableAs:
		return s
	case *Explain:
		return createdTable(s.Statement)
	}
	return nil
}

// resultSchemaOf returns the field that has the schema of a statement's rows, or nil.
func resultSchemaOf(s Statement) **arrow.Schema {
	switch s := s.(type) {
	case *Query:
		return &s.Schema
	case *LockRows:
		return &s.Schema
	case *CopyTo:
		return &s.Target.Schema
	case *ModifyingWith:
		return resultSchemaOf(s.Steps[s.Main].Statement)
	}
	if _, returning := (Step{Statement: s}).Target(); returning != nil && returning.Schema != nil {
		return &returning.Schema
	}
	return nil
}

// outputTypes returns the types of a statement's new table, or of its rows.
func outputTypes(s Statement) (types []arrow.DataType) {
	if t := createdTable(s); t != nil {
		for _, c := range t.Create.Table.Columns {
			types = append(types, c.Type)
		}
	} else if schema := resultSchemaOf(s); schema != nil {
		for _, f := range (*schema).Fields() {
			types = append(types, f.Type)
		}
	}
	return types
}

func retyped(s *arrow.Schema, types []arrow.DataType) *arrow.Schema {
	fields := s.Fields()
	for i, dt := range types {
		fields[i].Type = dt
	}
	return arrow.NewSchema(fields, new(s.Metadata()))
}

func fixedSchema(s *arrow.Schema) *arrow.Schema {
	var types []arrow.DataType
	for _, f := range s.Fields() {
		types = append(types, coltype.FixedType(f.Type))
	}
	return retyped(s, types)
}

// returnNumbers converts the numerics of a Flight client's rows to their Fixed types. A PostgreSQL client instead gets
// numerics in place of the decimals that stand for them, unless its statement must keep the types of release 0.5.
func (b resultBinder) returnNumbers(statement Statement) (err error) {
	schema := resultSchemaOf(statement)
	if c, exports := statement.(*CopyTo); exports {
		return exportNumbers(c, b.Semantics.Has(semantics.PostgresResults))
	}
	if schema == nil {
		return nil
	}
	if with, ok := statement.(*ModifyingWith); ok {
		return b.returnNumbers(with.Steps[with.Main].Statement)
	}
	types, postgres := outputTypes(statement), b.Semantics.Has(semantics.PostgresResults) && !b.Semantics.Has(semantics.FixedScales)
	var changed []int
	for i, dt := range types {
		if !postgres && coltype.HasNumeric(dt) {
			types[i], changed = coltype.FixedType(dt), append(changed, i)
		} else if postgres && b.returnsTrimmed(statement, i) && b.Types.Decimals.OwnScales() {
			types[i], changed = typecheck.AsNumeric(dt), append(changed, i)
		}
	}
	if changed == nil {
		return nil
	}
	var fields []bool
	if q, ok := statement.(*Query); ok && !postgres {
		fields = mayHoldFields(q.Node)
	}
	convert := func(exprs []planner.Expr) ([]planner.Expr, error) {
		for _, i := range changed {
			if postgres {
				exprs[i] = typecheck.WithoutZeros(exprs[i])
			} else if fields != nil && fields[i] {
				exprs[i] = withoutInfinity(exprs[i])
			}
			exprs[i] = typecheck.CastIfNeeded(exprs[i], types[i])
		}
		return exprs, nil
	}
	switch s := statement.(type) {
	case *Query:
		s.Node, err = projectColumns(s.Node, s.Schema, convert)
	case *LockRows:
		s.Source, err = projectColumns(s.Source, s.Schema, convert)
	default:
		_, r := (Step{Statement: s}).Target()
		r.Exprs, err = convert(r.Exprs)
	}
	*schema = retyped(*schema, types)
	return err
}

func (b resultBinder) returnsTrimmed(statement Statement, column int) bool {
	if q, ok := statement.(*Query); ok {
		return q.output != nil && q.output.Traits(column).Trimmed
	}
	_, r := (Step{Statement: statement}).Target()
	return r != nil && b.Types.Traits[r.Exprs[column]].Trimmed
}
