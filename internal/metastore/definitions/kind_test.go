package definitions

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/metastoretest"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// toy is an object of a kind that no other code of the package knows.
type toy struct {
	ID           uint64
	Schema, Name string
	Table        catalog.TableID // that it needs, or 0
	Temporary    *catalog.Temporary
	Comment      string
	ACL          *privilege.ACL
}

var (
	recordToy = journal.Reserve('T')
	toyKind   kindID // the next after those of the package
)

type toySet struct {
	standalone
	*journal.Journal
	byID map[uint64]toy
}

func (k *toySet) all() (list []toy) {
	for _, id := range slices.Sorted(maps.Keys(k.byID)) {
		list = append(list, k.byID[id])
	}
	return list
}

func (k *toySet) put(o toy) {
	k.byID[o.ID] = o
	k.Write(recordToy, o.ID, o)
}

func (k *toySet) clone(into *Set) kind {
	return &toySet{Journal: into.Journal, byID: maps.Clone(k.byID)}
}

func (k *toySet) load(record byte, _ uint64, value []byte) (bool, error) {
	if record != recordToy {
		return false, nil
	}
	return true, decode(value, func(o toy) { k.byID[o.ID] = o })
}

// snapshot borrows a field that the tests leave empty.
func (k *toySet) snapshot(snap *metastore.MetaSnapshot) {
	snap.Settings = map[string]string{}
	for _, o := range k.byID {
		snap.Settings[o.Name] = o.Comment
	}
}

func (k *toySet) list(*Set, *scope) (list []entry) {
	for _, o := range k.all() {
		list = append(list, entry{Object: o.securable(), ref: ref{kind: toyKind, id: o.ID}, acl: o.ACL, schema: o.Schema, temporary: o.Temporary})
	}
	return list
}

// securable borrows the privileges of types.
func (o toy) securable() privilege.Object { return privilege.Object{Kind: privilege.Type, ID: o.ID} }

func (k *toySet) describe(r ref) string { return "toy " + k.byID[r.id].Name }

func (k *toySet) setACL(_ *Set, r ref, acl *privilege.ACL) {
	o := k.byID[r.id]
	o.ACL = acl
	k.put(o)
}

// comment takes the toy's name from Column.
func (k *toySet) comment(_ *Set, r *metastore.Comment) (bool, *sqlstate.Error) {
	for _, o := range k.all() {
		if r.Relation == 0 && o.Name == r.Column {
			o.Comment = r.Text
			k.put(o)
			return true, nil
		}
	}
	return false, nil
}

func (k *toySet) remove(_ *Set, r ref) {
	delete(k.byID, r.id)
	k.Erase(recordToy, r.id)
}

func (k *toySet) dependents(of ref) (list []ref) {
	for _, o := range k.all() {
		if of == relationRef(o.Table) {
			list = append(list, ref{kind: toyKind, id: o.ID})
		}
	}
	return list
}

func toys(s *Set) *toySet { return s.kinds[toyKind].(*toySet) }

// withToy returns a Set in which role ann owns toy top. That is in schema shop, and needs table public.t.
func withToy(t *testing.T) (*Set, toy) {
	toyKind = kindID(len(kinds))
	t.Cleanup(func() { delete(kinds, toyKind) })
	registerKind(toyKind, func(s *Set) kind { return &toySet{Journal: s.Journal, byID: map[uint64]toy{}} })

	s := newTestSet()
	for _, name := range []string{"ann", "bob"} {
		accept(t, s.roles.put(&metastore.PutUser{Name: name, Create: true, NoLogin: new(true)}))
	}
	accept(t, createSchema(s, &metastore.CreateSchema{Name: "shop"}))
	table := accept(t, createTable(s, &metastore.CreateTable{Table: metastoretest.PlainTable("t", 1)})).Table
	// A kind may have ids of its own, so this one is also the table's.
	o := toy{ID: uint64(table.ID), Schema: "shop", Name: "top", Table: table.ID, ACL: s.roles.policy.OrInitial().NewACL(privilege.Type, "ann", "shop")}
	toys(s).put(o)
	return s, o
}

func change(s *Set, c privilege.Change) metastore.Answer {
	return changeAccess(s, &metastore.ChangeAccess{Change: c})
}

func TestANewKindIsDropped(t *testing.T) {
	for _, c := range []struct {
		name    string
		drop    func(s *Set, o toy, cascade bool) metastore.Answer
		refusal string // without CASCADE
		tables  int    // that remain
	}{
		{"with its schema", func(s *Set, o toy, cascade bool) metastore.Answer {
			return dropSchema(s, &metastore.DropSchema{Name: o.Schema, Cascade: cascade})
		}, `cannot drop schema "shop" because toy top is in it`, 1},
		{"with what it needs", func(s *Set, o toy, cascade bool) metastore.Answer {
			return dropRelations(s, &metastore.DropRelations{IDs: []catalog.TableID{o.Table}, Cascade: cascade})
		}, "cannot drop table public.t because toy top depends on it", 0},
		{"by DROP OWNED", func(s *Set, _ toy, _ bool) metastore.Answer {
			return change(s, privilege.Change{Action: privilege.DropOwned, Roles: []string{"ann"}})
		}, "", 1},
		{"with its session", func(s *Set, o toy, _ bool) metastore.Answer {
			o.Temporary = &catalog.Temporary{Gateway: "g", Session: "s"}
			toys(s).put(o)
			return endSessions(s, &metastore.EndSessions{Gateway: "g"})
		}, "", 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, o := withToy(t)
			if c.refusal != "" {
				reject(t, c.drop(s, o, false), sqlstate.DependentObjects, c.refusal)
			}
			if len(toys(s).byID) != 1 {
				t.Fatal("a refused command has dropped the toy")
			}
			accept(t, c.drop(s, o, true))
			for _, s := range []*Set{s, reloaded(t, s)} {
				if left, tables := toys(s).all(), len(s.tables.ActiveList()); len(left) != 0 || tables != c.tables {
					t.Errorf("%v and %d tables remain", left, tables)
				}
			}
		})
	}
}

func TestANewKindHasPrivilegesAndAnOwner(t *testing.T) {
	s, o := withToy(t)
	acl := func() *privilege.ACL { return toys(s).byID[o.ID].ACL }
	inSchema := []privilege.Object{{Kind: privilege.Type, Name: o.Schema}}
	accept(t, change(s, privilege.Change{Action: privilege.OnObjects, Objects: inSchema, Grantees: []string{"bob"}}))
	if r := dropUser(s, &metastore.DropUser{Name: "bob"}).Rejected; r == nil || r.Detail != "It has privileges on toy top." {
		t.Fatalf("dropping the grantee: %+v", r)
	}
	named := []privilege.Object{o.securable()}
	accept(t, change(s, privilege.Change{Action: privilege.OnObjects, Revoke: true, Objects: named, Grantees: []string{"bob"}}))
	if acl().Mentions("bob") {
		t.Errorf("after REVOKE: %+v", acl())
	}
	accept(t, change(s, privilege.Change{Action: privilege.SetOwner, Objects: named, Grantees: []string{"bob"}}))
	if acl().OwnerName() != "bob" {
		t.Errorf("after OWNER TO: %+v", acl())
	}
	accept(t, change(s, privilege.Change{Action: privilege.ReassignOwned, Roles: []string{"bob"}, Grantees: []string{"ann"}}))
	if acl().OwnerName() != "ann" {
		t.Errorf("after REASSIGN OWNED: %+v", acl())
	}
}

func TestANewKindIsCommentedForkedAndReloaded(t *testing.T) {
	s, o := withToy(t)
	accept(t, comment(s, &metastore.Comment{Column: o.Name, Text: "spins"}))
	fork := s.host.Fork()
	accept(t, comment(fork, &metastore.Comment{Column: o.Name, Text: "wobbles"}))
	for s, want := range map[*Set]string{s: "spins", fork: "wobbles", reloaded(t, s): "spins"} {
		var snap metastore.MetaSnapshot
		if s.Snapshot(&snap); snap.Settings[o.Name] != want || len(snap.Comments) != 0 {
			t.Errorf("the toys have %v and the schemas %v, want %s", snap.Settings, snap.Comments, want)
		}
	}
}

// The replay of the log depends on this order.
func TestKindsAreVisitedInOrder(t *testing.T) {
	s, _ := withToy(t)
	defineFunction(t, s, catalog.Object{Name: "f"}, catalog.View{}, "")
	options := catalog.SequenceOptions{Bits: 64, Start: 1, Increment: 1, Min: 1, Max: 9, Cache: 1}
	accept(t, defineSequence(s, &metastore.DefineSequence{Sequence: catalog.Sequence{Schema: "shop", Name: "q", SequenceOptions: options}}))
	var got []string
	for _, e := range s.entries(nil) {
		got = append(got, strings.Fields(s.describe(e.ref))[0])
	}
	if want := strings.Fields("database schema schema table sequence function toy"); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestKindsCannotShareAnID(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("a kind has taken the id of another")
		}
	}()
	registerKind(objectKind, newObjectSet)
}
