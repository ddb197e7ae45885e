package machine

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/historylimit"
	"skein/internal/metastore/metastoretest"
	"skein/internal/privilege"
)

// dependentChange returns a change of a function, a policy, a default, an owner, a grant or a comment.
func (r randomCatalog) dependentChange(id string) metastore.CatalogChange {
	t, snap := r.relation(false), r.s.Snapshot()
	object := oneOf(r, append(slices.Clip(snap.Objects), &catalog.Object{})...)
	query := r.query(false, t)
	if object.ID != 0 {
		query.Objects = []catalog.ObjectUse{{ID: object.ID}}
	}
	switch r.IntN(8) {
	case 0:
		f := &catalog.Function{Body: *query, Results: t.Columns[:1]}
		return metastore.CatalogChange{Object: &metastore.DefineObject{RequestID: id, Object: catalog.Object{Schema: t.Schema, Name: r.name(), Function: f}}}
	case 1:
		return metastore.CatalogChange{Drop: &metastore.DropRelations{RequestID: id, IDs: oneOf(r, nil, []catalog.TableID{t.ID}), Objects: []catalog.ObjectID{object.ID}, IfExists: true, Cascade: !r.sometimes()}}
	case 2:
		query.Sources = append(query.Sources, r.query(false, r.relation(false)).Sources...)
		p := &catalog.Policy{Name: r.name(), Roles: []string{privilege.Public}, Using: query}
		return metastore.CatalogChange{Alter: &metastore.AlterTable{RequestID: id, ID: t.ID, Actions: []metastore.AlterAction{{Kind: metastore.AlterCreatePolicy, Name: p.Name, Policy: p}}}}
	case 3:
		d := &metastore.Definition{Version: t.Version, Columns: slices.Clone(t.Columns), Unlock: t.Lock != nil}
		if len(snap.Sequences) > 0 {
			d.Columns[len(d.Columns)-1].Default = oneOf(r, snap.Sequences...).NextValue()
		}
		return metastore.CatalogChange{Alter: &metastore.AlterTable{RequestID: id, ID: t.ID, Definition: d}}
	case 4:
		return metastore.CatalogChange{User: &metastore.PutUser{RequestID: id, Name: r.name(), Create: true, NoLogin: new(true)}}
	case 5:
		return metastore.CatalogChange{Comment: &metastore.Comment{RequestID: id, Relation: t.ID, Text: r.name()}}
	}
	on := oneOf(r, privilege.Object{Kind: privilege.Table, ID: uint64(t.ID)}, privilege.Object{Kind: oneOf(r, privilege.Table, privilege.Sequence, privilege.Schema), Name: t.Schema})
	change := privilege.Change{Action: oneOf(r, privilege.OnObjects, privilege.SetOwner), Objects: []privilege.Object{on}, Grantees: []string{r.name()}}
	return metastore.CatalogChange{Access: &metastore.ChangeAccess{RequestID: id, Actor: privilege.System, Change: change}}
}

// anyRequest is request with more kinds of object, and with more history.
func (r randomCatalog) anyRequest(id string) metastore.Request {
	switch r.IntN(12) {
	case 0, 1, 2:
		return r.dependentChange(id).Request()
	case 3:
		t := metastoretest.HashTable(r.name()+r.name(), oneOf(r, 1, 3), 1+r.IntN(3))
		t.HistoryRetention = oneOf(r, nil, new(time.Minute))
		return metastore.CreateTable{RequestID: id, Table: t}
	case 4:
		return metastore.DropRelations{RequestID: id, IDs: []catalog.TableID{r.relation(false).ID, r.relation(false).ID}, Cascade: r.sometimes()}
	case 5:
		if r.IntN(8) == 0 {
			return metastore.SetSetting{RequestID: id, Name: metastore.SettingHistoryRetention, Value: oneOf(r, "0s", "1h", "2h", "1m")}
		}
		return metastore.PreviewChanges{RequestID: id, Changes: []metastore.CatalogChange{oneOf(r, r.otherChange(), r.change("")), r.dependentChange("")}}
	}
	return r.request(id)
}

// store holds the records of a state, as a worker does.
type store map[string][]byte

func (d store) save(s *State) {
	_, values := s.TakeDirty()
	maps.Copy(d, values)
	maps.DeleteFunc(d, func(_ string, value []byte) bool { return value == nil })
}

func (d store) restore(t testing.TB) *State {
	s, err := Restore(func(visit func(key, value []byte) error) (err error) {
		for _, key := range slices.Sorted(maps.Keys(d)) {
			err = cmp.Or(err, visit([]byte(key), d[key]))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// The digest comes from a state machine that had no indexes, and scanned the catalog for every lookup. It covers all
// answers, and the catalog every few steps. Restarts rebuild the indexes, and must not change it either.
func TestARandomLogKeepsItsOutcome(t *testing.T) {
	const want = "d05e3ec187857235"
	defer func(b historylimit.Bounds) { historylimit.Each = b }(historylimit.Each)
	historylimit.Each.Tables, historylimit.Each.Tablets, historylimit.Each.DefinitionBytes = 3, 14, 600
	digest := sha256.New()
	for seed := range uint64(12) {
		c, disk := newCaseOf(t, compat.KeptHistory), store{}
		r := randomCatalog{rand.New(rand.NewPCG(seed, 1)), c.s}
		for step := range 400 {
			request := r.anyRequest(c.id())
			seen := []any{c.do(request.Command(), request)}
			if s := c.s.Snapshot(); step%20 == 19 {
				seen = append(seen, s.Tables, s.Hidden, s.Views, s.Retired, s.Histories, s.Sequences, s.Objects, s.Dropped, s.NamesKnownFrom)
			}
			if err := json.NewEncoder(digest).Encode(seen); err != nil {
				t.Fatal(err)
			}
			if step%150 == 149 {
				disk.save(c.s)
				c.s = disk.restore(t)
				r.s = c.s
			}
		}
	}
	if got := fmt.Sprintf("%.8x", digest.Sum(nil)); got != want {
		t.Errorf("the digest is %s, want %s: a log entry has another outcome, or the random requests have changed", got, want)
	}
}
