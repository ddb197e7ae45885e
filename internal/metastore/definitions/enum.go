package definitions

import (
	"cmp"
	"reflect"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/tableset"
	"skein/sqlstate"
)

// Invariant: the columns of visible relations and of functions have the present versions of their
// enum types. A hidden table may have a transaction's version, and is updated when it is published.

// enumColumn returns the first of some columns that has a type, or -1.
func enumColumn(columns []catalog.Column, id catalog.ObjectID) int {
	return slices.IndexFunc(columns, func(c catalog.Column) bool { return c.Enum(id) != nil })
}

// followEnum propagates a type's new version o to everything that uses the type. It changes nothing if it fails.
func followEnum(s *Set, old, o *catalog.Object) *sqlstate.Error {
	if old == nil || o.Enum == nil {
		return nil
	}
	relabeling, ok := catalog.NewRelabeling(old.EnumType(), o.Enum.Values)
	if !ok {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "%s cannot lose a value", o)
	}
	users := s.tables.Relations(tableset.Uses(o.ID), func(r *tableset.Record) bool {
		return (!r.Hidden || r.Retired != nil) && enumColumn(r.Table.Columns, o.ID) >= 0
	})
	views, functions, err := relabelReaders(s, relabeling, append(refsOf(relationKind, users...), objectRef(o.ID)))
	if err != nil {
		return err
	}
	object := func(id catalog.ObjectID) *catalog.Object {
		if id == o.ID {
			return o
		}
		return s.objects.get(id)
	}
	var changed []tableset.Record
	for _, id := range users {
		r := *cmp.Or(s.tables.Stored(id), s.tables.View(id))
		switch t, err := r.Table.WithEnums(object); {
		case err != nil && r.Retired == nil: // UNDROP leaves out what a retired table cannot keep.
			return err
		case err == nil && t != r.Table:
			r.Table = t
			changed = append(changed, r)
		}
	}
	for _, r := range changed {
		if (len(r.Table.Checks) > 0 || catalog.HasDomains(r.Table.Columns)) && r.Retired == nil { // Only a check can make a worker read its own copy of the labels.
			r.Table.Version = s.Counters.Version + 1
		}
		if was := s.tables.Stored(r.Table.ID); was != nil {
			s.tables.FollowHistory(&r, was)
			if r.Retired != nil && relabeling.Renames() && s.host.Archived() { // An archive reads it with the labels of its time.
				r.History, s.HistoryGrew = was.History.Superseded(was.Table, r.Retired.At), true
			}
		}
		s.tables.Store(&r)
	}
	updateReaders(s, views...)
	for _, f := range functions {
		s.objects.put(f)
	}
	if old.QualifiedName() != o.QualifiedName() {
		for _, r := range changed {
			retypeReaders(s, r.Table)
		}
	}
	if relabeling.Renames() {
		o.Relabeled = s.Counters.Version + 1
	}
	retypeFunctions(s, o.ID, object)
	return nil
}

// relabelReaders returns those views, policies and functions that depend on some objects and change with the labels.
// It stores nothing.
func relabelReaders(s *Set, r catalog.Relabeling, refs []ref) (views []reader, functions []*catalog.Object, err *sqlstate.Error) {
	for _, d := range s.withDependents(refs...) {
		if d.kind == policyKind {
			conditions, err := relabelPolicy(s, r, d)
			if err != nil {
				return nil, nil, err
			}
			views = append(views, conditions...)
		} else if v := s.tables.Relation(catalog.TableID(d.id)); d.kind == relationKind && v != nil && v.View != nil {
			changed := viewReader(v)
			changed.View, err = r.View(*v.View, s.describe(d))
			if err != nil {
				return nil, nil, err
			}
			if changed.View.Query != v.View.Query {
				views = append(views, changed)
			}
		} else if stored := s.objects.get(catalog.ObjectID(d.id)); d.kind == objectKind && stored != nil && stored.Function != nil {
			o := *stored
			o.Function, err = r.Function(*stored.Function, s.describe(d))
			if err != nil {
				return nil, nil, err
			}
			if !reflect.DeepEqual(o.Function, stored.Function) {
				o.Revision++
				functions = append(functions, &o)
			}
		}
	}
	return views, functions, nil
}

// retypeFunctions gives the parameters and results of functions the new version of a type.
func retypeFunctions(s *Set, id catalog.ObjectID, object func(catalog.ObjectID) *catalog.Object) {
	for _, stored := range s.objects.find(tableset.Uses(id)) {
		if stored.Function == nil || enumColumn(slices.Concat(stored.Function.Params, stored.Function.Results), id) < 0 {
			continue
		}
		user := *stored
		user.Function = functionWithEnums(*stored.Function, object)
		user.Revision++
		s.objects.put(&user)
	}
}

// functionWithEnums returns a function with the current versions of its enum types. It skips dropped types.
func functionWithEnums(f catalog.Function, object func(catalog.ObjectID) *catalog.Object) *catalog.Function {
	names := map[string]string{}
	f.Params = slices.Clone(f.Params)
	for _, was := range catalog.EnumsOf(slices.Concat(f.Params, f.Results)) {
		if o := object(catalog.ObjectID(was.Object)); o != nil && o.Enum != nil {
			f.Params, f.Results = catalog.ColumnsWithEnum(f.Params, o.EnumType()), catalog.ColumnsWithEnum(f.Results, o.EnumType())
			names[catalog.QualifiedTypeName(was)] = o.QualifiedName()
		}
	}
	for i, p := range f.Params {
		f.Params[i].Default = catalog.RenameTypes(p.Default, names)
	}
	return &f
}

// relabeled returns the types that have ever renamed a label.
func (s *objectSet) relabeled() []*catalog.Object {
	return s.find(tableset.Relabeled)
}

// checkRelabeled rejects a view, function or policy that depends on one of the given types, if that type renamed a
// label after c.Since. The rename could not update the new SQL, whose literals may now mean other values.
func checkRelabeled(s *Set, c metastore.CatalogChange, types []*catalog.Object) *sqlstate.Error {
	var defined reader
	switch hidden := s.tables.Active(c.Creates()); {
	case c.View != nil && c.View.View != nil && c.View.View.View != nil:
		defined = viewReader(c.View.View)
	case c.Object != nil && c.Object.Object.Function != nil:
		defined = functionReader(&c.Object.Object)
	case c.Publish != nil && !c.Publish.Replace && hidden != nil && hidden.Table.View != nil:
		defined, c.Since = viewReader(hidden.Table), cmp.Or(c.Since, hidden.Table.Version)
	case c.Alter != nil && len(c.Alter.Actions) == 1 && c.Alter.Actions[0].Policy != nil:
		defined = reader{View: &catalog.View{}, name: c.Alter.Actions[0].Name}
		for _, v := range c.Alter.Actions[0].Policy.Conditions() {
			defined.View.Sources, defined.uses = append(defined.View.Sources, v.Sources...), append(defined.uses, v.Uses(nil)...)
		}
	default:
		return nil
	}
	for _, o := range types {
		if o.Relabeled <= c.Since {
			continue
		}
		users := s.tables.Relations(tableset.Uses(o.ID), func(r *tableset.Record) bool { return enumColumn(r.Table.Columns, o.ID) >= 0 })
		if defined.needsAny(s.withDependents(append(refsOf(relationKind, users...), objectRef(o.ID))...)) {
			return sqlstate.New(sqlstate.SerializationFailure, "another statement renamed a label of %s while %q was defined", o, defined.name).
				WithHint("Run the transaction again.")
		}
	}
	return nil
}
