package machine

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/internal/metastore/sequences"
	"skein/internal/privilege"
)

// randomCatalog makes requests about the relations of a state, many of which no gateway would send.
type randomCatalog struct {
	*rand.Rand
	s *State
}

func oneOf[T any](r randomCatalog, of ...T) T { return of[r.IntN(len(of))] }

func (r randomCatalog) sometimes() bool { return r.IntN(4) == 0 }
func (r randomCatalog) name() string    { return oneOf(r, "a", "b", "c") }
func (r randomCatalog) column() string  { return oneOf(r, "k", "v", "w") }

// relation returns a visible relation or a hidden table. Sometimes it ignores that choice, or takes a retired table.
func (r randomCatalog) relation(hidden bool) *catalog.Table {
	snap := r.s.Snapshot()
	lists := [3][]*catalog.Table{slices.Concat(snap.Tables, snap.Tables, snap.Views)}
	for _, h := range snap.Hidden {
		lists[1] = append(lists[1], h.Table)
	}
	for _, retired := range snap.Retired {
		lists[2] = append(lists[2], retired.Table)
	}
	list := lists[0]
	if r.IntN(10) == 0 {
		list = oneOf(r, lists[:]...)
	} else if hidden {
		list = lists[1]
	}
	if len(list) == 0 {
		return metastoretest.PlainTable("none", 1)
	}
	return oneOf(r, list...)
}

func (r randomCatalog) query(materialized bool, of *catalog.Table) *catalog.View {
	source := catalog.ViewSource{Table: of.ID}
	for _, c := range of.Columns {
		source.Columns = append(source.Columns, catalog.ViewColumn{Name: c.Name, ID: c.ID, Type: oneOf(r, "", catalog.TypeName(c.Type))})
	}
	return &catalog.View{Materialized: materialized, Sources: []catalog.ViewSource{source}}
}

// columns may drop, add, rename or retype one of a table's columns.
func (r randomCatalog) columns(t *catalog.Table) []catalog.Column {
	columns := slices.Clone(t.Columns)
	switch last := len(columns) - 1; r.IntN(8) {
	case 0, 1:
		return columns[:last]
	case 2:
		return append(columns, catalog.Column{Name: r.column(), Type: catalog.Text, Nullable: true})
	case 3:
		columns[last].Name = r.column()
	case 4:
		columns[last].Type = catalog.BigInt
	}
	return columns
}

func (r randomCatalog) keys() (keys []catalog.ForeignKey, locks *metastore.ParentLocks) {
	if !r.sometimes() {
		return nil, nil
	}
	parent, locks := r.relation(false), &metastore.ParentLocks{}
	if parent.Lock != nil {
		locks.Epochs = []uint64{parent.Lock.Epoch}
	}
	return []catalog.ForeignKey{{Name: "up", Columns: []int{1}, Parent: parent.ID, ParentColumns: []int{1}}}, locks
}

func (r randomCatalog) create(id string) metastore.CreateTable {
	create := metastore.CreateTable{RequestID: id, Table: metastoretest.PlainTable(r.name(), 1), Hidden: r.IntN(2) == 0}
	t := create.Table
	t.HistoryRetention = oneOf(r, nil, t.HistoryRetention)
	t.ForeignKeys, create.ParentLocks = r.keys()
	if r.sometimes() {
		t.Columns[0].Sequence = &catalog.Sequence{SequenceOptions: catalog.SequenceOptions{Bits: 64, Start: 1, Increment: 1, Min: 1, Max: 9, Cache: 1}}
	}
	switch other := r.relation(false); {
	case !create.Hidden:
	case r.sometimes():
		t.View = r.query(true, other)
	case r.IntN(3) > 0:
		t.ID, t.Name, t.Lock, t.Columns = other.ID, other.Name, other.Lock, r.columns(other)
	}
	return create
}

func (r randomCatalog) alter(id string) *metastore.AlterTable {
	t := r.relation(false)
	request := &metastore.AlterTable{RequestID: id, ID: t.ID, Restores: r.sometimes()}
	for range r.IntN(3) {
		request.Actions = append(request.Actions, oneOf(r,
			metastore.AlterAction{Kind: metastore.AlterDropColumn, Name: r.column(), Cascade: true},
			metastore.AlterAction{Kind: metastore.AlterDropColumn, Name: "v", Cascade: true},
			metastore.AlterAction{Kind: metastore.AlterAddColumn, Column: &catalog.Column{Name: r.column(), Type: catalog.Text, Nullable: true}},
			metastore.AlterAction{Kind: metastore.AlterRenameColumn, Name: r.column(), NewName: r.column()},
			metastore.AlterAction{Kind: metastore.AlterRenameTable, NewName: r.name()},
			metastore.AlterAction{Kind: metastore.AlterHistoryRetention, Retention: oneOf(r, nil, new(time.Duration))}))
	}
	if !r.sometimes() {
		d := &metastore.Definition{Version: t.Version, Columns: r.columns(t), Unlock: t.Lock != nil, Cascade: r.sometimes()}
		if d.ForeignKeys, d.ParentLocks = r.keys(); r.sometimes() {
			d.View = r.query(true, oneOf(r, t, r.relation(false)))
		}
		request.Definition = d
	}
	return request
}

// change returns a request that a transaction can make too.
func (r randomCatalog) change(id string) metastore.CatalogChange {
	switch t := r.relation(false); r.IntN(10) {
	case 0:
		return metastore.CatalogChange{Drop: &metastore.DropRelations{RequestID: id, IDs: []catalog.TableID{t.ID}, Cascade: r.sometimes()}}
	case 1:
		v := &catalog.Table{Schema: t.Schema, Name: oneOf(r, "x", "y"), Columns: t.Columns, View: r.query(false, t)}
		return metastore.CatalogChange{View: &metastore.CreateView{RequestID: id, View: v, Replace: true}}
	case 2, 3, 4:
		return metastore.CatalogChange{Publish: &metastore.PublishTable{RequestID: id, ID: r.relation(true).ID, Name: oneOf(r, "", "", r.name()), Replace: !r.sometimes()}}
	}
	return metastore.CatalogChange{Alter: r.alter(id), Copy: oneOf(r, 0, r.relation(true).ID)}
}

// otherChange returns a transaction's change of a schema or a sequence.
func (r randomCatalog) otherChange() metastore.CatalogChange {
	t := r.relation(false)
	q := oneOf(r, append(r.s.Snapshot().Sequences, &metastore.SequenceState{})...)
	switch r.IntN(5) {
	case 0:
		return metastore.CatalogChange{Schema: &metastore.CreateSchema{Name: r.name()}}
	case 1:
		return metastore.CatalogChange{DropSchema: &metastore.DropSchema{Name: oneOf(r, t.Schema, r.name()), Cascade: r.sometimes()}}
	case 2:
		return metastore.CatalogChange{DropSequences: &metastore.DropSequences{IDs: []catalog.SequenceID{q.ID}, Cascade: r.sometimes()}}
	case 3:
		return metastore.CatalogChange{Move: &sequences.Move{ID: q.ID, FromLast: q.Last, Last: 2}}
	}
	next := catalog.Sequence{ID: q.ID, Schema: t.Schema, Name: r.name(), SequenceOptions: catalog.SequenceOptions{Bits: 64, Start: 1, Increment: 1, Min: 1, Max: 9, Cache: 1}}
	return metastore.CatalogChange{Sequence: &metastore.DefineSequence{Sequence: next}, FormerSequence: &q.Sequence, ViewID: catalog.TableID(r.IntN(30))}
}

func (r randomCatalog) request(id string) metastore.Request {
	switch t := r.relation(false); r.IntN(20) {
	case 0, 1, 2, 3, 4:
		return r.create(id)
	case 5, 6, 7:
		return metastore.LockTable{RequestID: id, ID: t.ID, Version: t.Version, Holder: oneOf(r, "", "txn")}
	case 8:
		if retired := r.s.Snapshot().Retired; len(retired) > 0 {
			return metastore.UndropTable{RequestID: id, ID: oneOf(r, retired...).Table.ID, Schema: t.Schema, Name: r.name(), Actor: privilege.System}
		}
	case 9, 10, 11:
		commit := metastore.CommitTransaction{RequestID: id}
		if t.Lock != nil {
			commit.Changes = append(commit.Changes, metastore.CatalogChange{Unlock: &metastore.HeldLock{ID: t.ID, Version: t.Version}})
		}
		for range 1 + r.IntN(3) {
			commit.Changes = append(commit.Changes, r.change(""))
			if r.sometimes() {
				commit.Changes = append(commit.Changes, r.otherChange())
			}
		}
		return commit
	}
	return r.change(id).Request()
}

// A panic would stop every replica, and again at each replay of its log.
func TestRandomRequestsCauseNoPanic(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c := newCaseOf(t, compat.KeptHistory)
			r := randomCatalog{rand.New(rand.NewPCG(seed, 0)), c.s}
			for range 100 {
				request := r.request(c.id())
				c.do(request.Command(), request)
			}
		})
	}
}
