package definitions

import (
	"fmt"
	"strings"
	"testing"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/tableset"
	"skein/sqlstate"
)

// defineFunction defines a function and expects a code, which is "" for success.
func defineFunction(t *testing.T, s *Set, o catalog.Object, body catalog.View, want sqlstate.Code) {
	t.Helper()
	o.Schema, o.Function = catalog.DefaultSchema, &catalog.Function{Results: []catalog.Column{{Type: catalog.Integer}}, Body: body}
	if r := defineObject(s, &metastore.DefineObject{Object: o}).Rejected; (r == nil) != (want == "") || r != nil && r.Code != want {
		t.Fatalf("defining %s: %v, want %q", o.Name, r, want)
	}
}

func TestOutdatedDefinitionsOfObjectsAreRefused(t *testing.T) {
	s := newTestSet()
	defineFunction(t, s, catalog.Object{Name: "f"}, catalog.View{}, "")
	bound := *s.objects.find(tableset.InSchema(catalog.DefaultSchema))[0]
	defineFunction(t, s, bound, catalog.View{}, "")
	defineFunction(t, s, bound, catalog.View{}, sqlstate.SerializationFailure)
	dropRelations(s, &metastore.DropRelations{Objects: []catalog.ObjectID{bound.ID}})
	defineFunction(t, s, catalog.Object{Name: "g"}, catalog.View{Objects: []catalog.ObjectUse{{ID: bound.ID}}}, sqlstate.UndefinedObject)
	defineFunction(t, s, catalog.Object{Name: "g"}, catalog.View{Sources: []catalog.ViewSource{{Table: 99}}}, sqlstate.UndefinedTable)
}

// Earlier releases look for a cycle by ids alone, before they check what the ids name.
func TestQueryNamesAnIDAsTheWrongKind(t *testing.T) {
	s := newTestSet()
	asTable := func(id catalog.ObjectID) catalog.View {
		return catalog.View{Sources: []catalog.ViewSource{{Table: catalog.TableID(id)}}}
	}
	defineFunction(t, s, catalog.Object{Name: "f"}, catalog.View{}, "")
	f := *s.objects.find(tableset.InSchema(catalog.DefaultSchema))[0]
	defineFunction(t, s, f, asTable(f.ID), sqlstate.FeatureNotSupported)
	defineFunction(t, s, catalog.Object{Name: "g"}, asTable(f.ID), sqlstate.UndefinedTable)

	view := func(query catalog.View) metastore.Answer {
		v := &catalog.Table{Schema: catalog.DefaultSchema, Name: "v", Columns: []catalog.Column{{Name: "n", Type: catalog.Integer}}, View: &query}
		return createView(s, &metastore.CreateView{View: v, Replace: true})
	}
	accept(t, view(catalog.View{Objects: []catalog.ObjectUse{{ID: f.ID}}}))
	asFunction := catalog.View{Objects: []catalog.ObjectUse{{ID: catalog.ObjectID(s.tables.ViewList()[0].ID)}}}
	defineFunction(t, s, f, asFunction, sqlstate.FeatureNotSupported)
	defineFunction(t, s, catalog.Object{Name: "g"}, asFunction, sqlstate.UndefinedObject)
	reject(t, view(asFunction), sqlstate.UndefinedObject, `a function or type was dropped while "v" was created`)
}

func TestObjectsHaveABound(t *testing.T) {
	s, large := newTestSet(), catalog.View{Query: strings.Repeat("x", maxObjectBytes/16)}
	for i := range 15 {
		defineFunction(t, s, catalog.Object{Name: fmt.Sprint("f", i)}, large, "")
	}
	defineFunction(t, s, catalog.Object{Name: "last"}, large, sqlstate.ProgramLimitExceeded)
	defineFunction(t, s, *s.objects.find(tableset.InSchema(catalog.DefaultSchema))[0], catalog.View{}, "")
	defineFunction(t, s, catalog.Object{Name: "last"}, large, "")
}
