package machine

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/internal/schema/tableoption"
)

func TestRefreshKeepsAConcurrentAlter(t *testing.T) {
	altered := &catalog.Table{Replicas: 2, ManualSplit: true, HistoryRetention: new(48 * time.Hour)}
	options := []*tableoption.Option{tableoption.Replicas, tableoption.AutoSplit, tableoption.HistoryRetention}
	// Until the gate opens, the outcome must be that of a replica of release 0.6.
	for version, wantKept := range map[int]bool{int(compat.RefreshedOptions) - 1: false, int(compat.RefreshedOptions): true} {
		v := versioned{NewState(), t}
		v.workers(version, version, 1, 2, 3)
		v.expect(version, version)
		apply := func(request metastore.Request) *catalog.Table {
			return mustAccept(t, applyTo(t, v.State, request.Command(), metastore.Identified(request, uuid.NewString))).Table
		}
		fill := func() catalog.TableID {
			table := metastoretest.PlainTable("m", 1)
			table.View = &catalog.View{Query: "q", Materialized: true}
			return apply(metastore.CreateTable{Table: table, Hidden: true}).ID
		}
		view := apply(metastore.PublishTable{ID: fill()})
		filled := fill()
		for _, o := range options {
			apply(metastore.AlterTable{ID: view.ID, Actions: []metastore.AlterAction{metastore.OptionAction(o, altered)}})
		}
		refreshed := apply(metastore.PublishTable{ID: filled, Replace: true})
		for _, o := range options {
			if kept := o.Equal(refreshed, altered); kept != wantKept {
				t.Errorf("version %d: the refresh keeps %s: %t, want %t", version, o.Name, kept, wantKept)
			}
		}
	}
}
