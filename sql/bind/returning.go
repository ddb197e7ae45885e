package bind

import (
	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
)

// Returning is a RETURNING clause. Its expressions are over the rows that the
// statement wrote or deleted; see the statement for their columns.
type Returning struct {
	Exprs []planner.Expr
	// Schema is the result schema that the client receives.
	Schema *arrow.Schema
}

// returned returns the columns that RETURNING can name, starting with those of the changed row, and their names.
func (c *change) returned(row []querybind.Target) ([]querybind.Target, *querybind.Scope) {
	names := &querybind.Scope{}
	n := len(c.table.Columns)
	out := append([]querybind.Target(nil), row...)
	for i, rel := range c.From.Scope.Relations {
		columns := rel.Columns
		if i > 0 {
			out = append(out, c.columns(querybind.Unconverted(columns))...)
		}
		renumbered := make([]querybind.ScopeColumn, len(columns))
		for j, col := range columns {
			at := j
			if i > 0 {
				at = n + j
			} else if at < n {
				col.Null, col.Type = c.table.Columns[j].Nullable, typecheck.ValueType(&c.table.Columns[j])
			}
			col.Index = at
			renumbered[j] = col
		}
		if i > 0 {
			n += len(columns)
		}
		names.Relations = append(names.Relations, &querybind.Relation{Alias: rel.Alias, Schema: rel.Schema, Columns: renumbered, Location: rel.Location})
		if rel.Listed() {
			names.Columns = append(names.Columns, renumbered...)
		}
	}
	return out, names
}

// returning binds a RETURNING list over the rows that names describes.
func (b *binder) returning(list []*pgquery.Node, names *querybind.Scope) (*Returning, error) {
	from := &querybind.Source{Scope: names}
	s := &querybind.Selection{Binder: b.Binder, Stmt: &pgquery.SelectStmt{TargetList: list}, From: from}
	s.Context = &querybind.ExprContext{Scope: names, Clause: "RETURNING"}
	if err := s.SelectList(nil); err != nil {
		return nil, err
	}
	if s.Node != nil {
		return nil, b.Unsupported(syntax.Location(list[0].GetResTarget().GetVal()), "a subquery in RETURNING")
	}
	out := &Returning{}
	fields := make([]arrow.Field, len(s.Targets))
	for i, t := range s.Targets {
		e, err := b.Build.Fold(t.Expr)
		if err != nil {
			return nil, err
		}
		out.Exprs = append(out.Exprs, e)
		fields[i] = arrow.Field{Name: t.Name, Type: e.Type(), Nullable: e.Nullable()}
	}
	out.Schema = arrow.NewSchema(fields, nil)
	return out, nil
}

func (s *substitution) returning(r *Returning) (*Returning, error) {
	if r == nil {
		return nil, nil
	}
	exprs, err := s.exprs(r.Exprs)
	return &Returning{Exprs: exprs, Schema: r.Schema}, err
}
