package bind

import (
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sql/internal/typecheck"
)

// resultBinder converts the results of a statement to the types that clients and tables support.
type resultBinder struct{ *querybind.Binder }

// returnText makes a statement whose rows go to a client or a file return enums, packed types and object
// references, such as regclass, as text. A PostgreSQL client gets CHAR(n) with its padding.
func (b resultBinder) returnText(statement Statement) (err error) {
	switch s := statement.(type) {
	case *Query:
		if err = b.returnDocuments(s); err == nil {
			s.Node, s.Schema, err = b.projectText(s.Node, s.Schema)
		}
	case *LockRows:
		s.Source, s.Schema, err = b.projectText(s.Source, s.Schema)
	case *CopyTo:
		s.Source, s.Target.Schema, err = b.projectText(s.Source, s.Target.Schema)
	case *ModifyingWith:
		err = b.returnText(s.Steps[s.Main].Statement)
	default:
		if _, r := (Step{Statement: s}).Target(); r != nil {
			r.Exprs, r.Schema, err = b.returningDocuments(r.Exprs, r.Schema)
			if err != nil {
				return err
			}
			r.Exprs, err = b.texts(r.Exprs)
			r.Schema = b.resultSchema(r.Schema)
		}
	}
	return err
}

// leavesAsText reports whether clients get the values of a field as text.
func leavesAsText(f arrow.Field) bool {
	return coltype.HasLabels(f.Type) || pgtypes.IsReference(f.Type)
}

func (b resultBinder) texts(exprs []planner.Expr) ([]planner.Expr, error) {
	exprs, err := b.Types.Aliases.AllNames(typecheck.Labels(exprs))
	for i := 0; i < len(exprs) && b.Semantics.Has(semantics.PostgresResults); i++ {
		exprs[i] = typecheck.PaddedResult(exprs[i])
	}
	return exprs, err
}

// resultSchema returns a schema with only the types that clients support. In a PostgreSQL session, a field's metadata
// names its original enum, packed or alias type.
func (b resultBinder) resultSchema(s *arrow.Schema) *arrow.Schema {
	if s == nil || !slices.ContainsFunc(s.Fields(), func(f arrow.Field) bool { return leavesAsText(f) || pgtypes.IsAlias(f.Type) }) {
		return s
	}
	fields := s.Fields()
	for i, f := range fields {
		if oid := pgtypes.OIDOf(f.Type); oid != 0 && b.Semantics.Has(semantics.PostgresResults) {
			keys, values := []string{pgtypes.TypeKey}, []string{strconv.Itoa(int(oid))}
			if length, _ := pgtypes.CharacterLength(f.Type); length > 0 {
				modifier, _ := TypeModifier(&catalog.Column{Type: f.Type, MaxLength: length})
				keys, values = append(keys, pgtypes.ModifierKey), append(values, strconv.Itoa(int(modifier)))
			}
			fields[i].Metadata = arrow.NewMetadata(keys, values)
		}
		fields[i].Type = pgtypes.Plain(coltype.LabelType(f.Type))
		if _, dims := coltype.Leaf(f.Type); pgtypes.IsReference(f.Type) {
			fields[i].Type = coltype.ArrayOf(catalog.Text, dims)
		}
	}
	return arrow.NewSchema(fields, nil)
}

// projectText converts the leading columns of a query to the types of result.
func (b resultBinder) projectText(n planner.Node, result *arrow.Schema) (_ planner.Node, _ *arrow.Schema, err error) {
	if slices.ContainsFunc(result.Fields(), func(f arrow.Field) bool {
		return leavesAsText(f) || b.Semantics.Has(semantics.PostgresResults) && typecheck.IsPadded(f.Type)
	}) {
		n, err = projectColumns(n, result, b.texts)
	}
	return n, b.resultSchema(result), err
}

// storeNames makes the query of a new table return object references, such as regclass, as text, because no column can
// have such a type.
func (b resultBinder) storeNames(q *Query) (err error) {
	if !slices.ContainsFunc(q.Schema.Fields(), func(f arrow.Field) bool { return pgtypes.IsReference(f.Type) }) {
		return nil
	}
	q.Node, err = projectColumns(q.Node, q.Schema, b.Types.Aliases.AllNames)
	if err == nil {
		q.Schema = q.Node.Schema()
	}
	return err
}

func projectColumns(n planner.Node, result *arrow.Schema, convert func([]planner.Expr) ([]planner.Expr, error)) (_ planner.Node, err error) {
	if with, ok := n.(*planner.With); ok {
		n, err = projectColumns(with.Main, result, convert)
		return &planner.With{Commons: with.Commons, Main: n}, err
	}
	p := &planner.Project{Input: n}
	for i, f := range n.Schema().Fields() {
		if i < result.NumFields() && (pgtypes.IsAlias(f.Type) || pgtypes.IsAlias(result.Field(i).Type) || typecheck.IsPadded(result.Field(i).Type)) {
			f.Type = result.Field(i).Type
		}
		p.Exprs, p.Names = append(p.Exprs, &planner.Column{Index: i, Name: f.Name, DataType: f.Type, Null: f.Nullable}), append(p.Names, f.Name)
	}
	p.Exprs, err = convert(p.Exprs)
	return p, err
}
