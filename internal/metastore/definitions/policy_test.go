package definitions

import (
	"testing"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/internal/privilege"
	"skein/sqlstate"
)

func TestRowSecurityWaitsForItsGate(t *testing.T) {
	s := newTestSet()
	table := accept(t, createTable(s, &metastore.CreateTable{Table: metastoretest.PlainTable("t", 1)})).Table
	alter := func(a metastore.AlterAction) metastore.CatalogChange {
		return metastore.CatalogChange{Alter: &metastore.AlterTable{ID: table.ID, Actions: []metastore.AlterAction{a}}}
	}
	view := &catalog.Table{Schema: catalog.DefaultSchema, Name: "v", Columns: table.Columns, View: &catalog.View{Query: "SELECT 1", Invoker: true}}
	for name, change := range map[string]metastore.CatalogChange{
		"enable": alter(metastore.AlterAction{Kind: metastore.AlterRowSecurity, On: true}),
		"policy": alter(metastore.AlterAction{Kind: metastore.AlterCreatePolicy, Name: "p", Policy: &catalog.Policy{Name: "p", Roles: []string{privilege.Public}}}),
		"view":   {View: &metastore.CreateView{View: view}, ViewID: s.Counters.NextTable},
		"role":   {User: &metastore.PutUser{Name: "ann", Create: true, NoLogin: new(true), BypassRLS: new(true)}},
	} {
		s.Counters.NextTable++ // reserves the view's id
		if err := s.TryChanges([]metastore.CatalogChange{change}).Rejected; err == nil || err.Code != sqlstate.ObjectNotInState {
			t.Errorf("%s: %v, want 55000", name, err)
		}
	}
}
