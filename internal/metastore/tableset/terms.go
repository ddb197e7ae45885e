package tableset

import (
	"strings"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/colocation"
	"skein/internal/metastore/recordset"
)

// Term is a property by which relations, and the objects around them, are looked up.
type Term = recordset.Term

const (
	fieldTablet uint8 = iota
	fieldInternal
	fieldRetired
	fieldEnded
	fieldLineage
	fieldLayout
	fieldPolicies
	fieldRelabeled
	fieldSchema
	fieldName
	fieldGateway
	fieldParent
	fieldReferrer
	fieldSource
	fieldObject
	fieldOwner
	fieldSequence
	fieldExtension
)

var (
	// HasPolicies finds the tables with a policy.
	HasPolicies = Term{Field: fieldPolicies}
	// Relabeled finds the types that have renamed a label.
	Relabeled = Term{Field: fieldRelabeled}
)

// InSchema finds the objects of a schema, apart from retired tables.
func InSchema(name string) Term { return Term{Field: fieldSchema, Text: name} }

// Called finds the functions and types of a name.
func Called(name Name) Term { return Term{Field: fieldName, Text: name.key()} }

// InExtension finds the functions of an extension.
func InExtension(name string) Term { return Term{Field: fieldExtension, Text: name} }

// OnGateway finds the temporary objects of a gateway's sessions.
func OnGateway(id string) Term { return Term{Field: fieldGateway, Text: id} }

// EndedAt finds the tables that one commit has retired.
func EndedAt(timestamp uint64) Term { return Term{Field: fieldEnded, Number: timestamp} }

// ChildOf finds the tables with a foreign key to a table.
func ChildOf(id catalog.TableID) Term { return Term{Field: fieldParent, Number: uint64(id)} }

// ReferredBy finds the retired tables that have a table among their Referrers.
func ReferredBy(id catalog.TableID) Term { return Term{Field: fieldReferrer, Number: uint64(id)} }

// Reads finds what has a stored query that names a relation.
func Reads(id catalog.TableID) Term { return Term{Field: fieldSource, Number: uint64(id)} }

// Uses finds what names a function or type in a query, an expression or a column.
func Uses(id catalog.ObjectID) Term { return Term{Field: fieldObject, Number: uint64(id)} }

// OwnedBy finds the sequences, the successors or the state table of a relation.
func OwnedBy(id catalog.TableID) Term { return Term{Field: fieldOwner, Number: uint64(id)} }

// SequencesIn returns a term for each catalog.Sequence.Reference in a text. Names with quotes may share a term.
func SequencesIn(text string) (terms []Term) {
	for {
		before, after, found := strings.Cut(text, "'::regclass")
		if !found {
			return terms
		}
		terms, text = append(terms, Term{Field: fieldSequence, Text: before[strings.LastIndex(before, "'")+1:]}), after
	}
}

// QueryTerms returns the terms of a stored query that uses some objects.
func QueryTerms(v *catalog.View, uses []catalog.ObjectID) (terms []Term) {
	for _, source := range v.Sources {
		terms = append(terms, Reads(source.Table))
	}
	for _, id := range uses {
		terms = append(terms, Uses(id))
	}
	return terms
}

// terms indexes a relation. A table is listed under its lineage only if that is not its own id.
func (r *Record) terms() []Term {
	t := r.Table
	terms := make([]Term, 0, len(t.Tablets)+1)
	for i := range t.Tablets {
		terms = append(terms, Term{Field: fieldTablet, Number: uint64(t.Tablets[i].ID)})
	}
	if t.StateOf != 0 { // It is in no schema, and holds on to no type.
		return append(terms, OwnedBy(t.StateOf))
	}
	if metastore.IsInternal(t.ID) {
		terms = append(terms, Term{Field: fieldInternal})
	}
	if r.Lineage() != t.ID {
		terms = append(terms, Term{Field: fieldLineage, Number: uint64(r.Lineage())})
	}
	if r.Retired != nil {
		terms = append(terms, Term{Field: fieldRetired}, EndedAt(r.Retired.At))
		for _, k := range r.Retired.Referrers {
			terms = append(terms, ReferredBy(k.Child))
		}
	} else {
		terms = append(terms, InSchema(t.Schema))
	}
	if r.IsActive() && len(t.Tablets) > 1 && t.Partitioning.Buckets > 0 {
		terms = append(terms, Term{Field: fieldLayout, Text: colocation.Layout(t)})
	}
	if t.Temporary != nil {
		terms = append(terms, OnGateway(t.Temporary.Gateway))
	}
	return appendDependencies(terms, t)
}

func appendDependencies(terms []Term, t *catalog.Table) []Term {
	for _, k := range t.ForeignKeys {
		terms = append(terms, ChildOf(k.Parent))
	}
	for i := range t.Columns {
		terms = append(terms, SequencesIn(t.Columns[i].Default)...)
		if d := t.Columns[i].Domain; d != nil {
			terms = append(terms, Uses(d.ID))
		}
	}
	for _, e := range catalog.EnumsOf(t.Columns) {
		terms = append(terms, Uses(catalog.ObjectID(e.Object)))
	}
	for _, c := range t.Callers() {
		for _, o := range c.All() {
			terms = append(terms, Uses(o.ID))
		}
	}
	if t.View != nil {
		terms = append(terms, QueryTerms(t.View, t.View.Uses(nil))...)
	}
	for _, p := range t.RowSecurity.OrEmpty().Policies {
		terms = append(terms, HasPolicies)
		for _, v := range p.Conditions() {
			terms = append(terms, QueryTerms(v, v.Uses(nil))...)
		}
	}
	return terms
}
