package querybind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sql/internal/syntax"
)

// nameJoin gives a bound join the names of (a JOIN b) AS alias and of USING (...) AS alias. The
// scope of the join begins with that of before, which may be nil.
func (b *Joiner) nameJoin(j *pgquery.JoinExpr, joined, before *Source) (*Source, error) {
	outside := &Scope{}
	if before != nil {
		outside = before.Scope
	}
	own := &Scope{Relations: joined.Scope.Relations[len(outside.Relations):], Columns: joined.Scope.Columns[len(outside.Columns):]}
	location := fromLocation(j.Larg)
	var err error
	if j.JoinUsingAlias != nil {
		rel := &Relation{Alias: j.JoinUsingAlias.Aliasname, Location: location, restates: true}
		for _, name := range syntax.Strings(j.UsingClause) {
			column, err := b.usingColumn(own.Columns, name, "joined", location)
			if err != nil {
				return nil, err
			}
			rel.Columns = append(rel.Columns, column)
		}
		if own, err = b.Joined(own, &Scope{Relations: []*Relation{rel}}, 0); err != nil {
			return nil, err
		}
	}
	if j.Alias != nil {
		rel := &Relation{Columns: slices.Clone(shown(own.Columns)), Location: location}
		if err := b.scalar.names.ApplyAlias(rel, j.Alias); err != nil {
			return nil, err
		}
		// The alias list names columns by position, so a view depends on all the columns that it covers.
		b.scalar.names.dependOn(own, rel.Columns[:len(j.Alias.Colnames)]...)
		own = &Scope{Relations: append(unnamed(own.Relations), rel), Columns: rel.Columns}
	}
	names, err := b.Joined(outside, own, 0)
	return &Source{joined.Node, names, joined.Width}, err
}

// unnamed returns relations without their names. They still identify the table of each column.
func unnamed(relations []*Relation) []*Relation {
	out := make([]*Relation, len(relations))
	for i, r := range relations {
		inner := *r
		inner.restates = true
		if r.Alias != traversalAlias {
			inner.Alias, inner.Schema = "", ""
		}
		out[i] = &inner
	}
	return out
}

// Listed reports whether the columns of the relation are part of *. Otherwise another relation of its
// scope has them too.
func (r *Relation) Listed() bool { return !r.restates }
