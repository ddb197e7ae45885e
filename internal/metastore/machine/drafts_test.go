package machine

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/sqlstate"
)

// drafting is an open transaction as a gateway keeps it. A copy is a savepoint.
type drafting struct {
	txn, step string
	changes   []metastore.CatalogChange
	preview   *metastore.Preview
}

func overTheWire[T any](t testing.TB, v T) (out T) {
	encoded, err := json.Marshal(v)
	if err = cmp.Or(err, json.Unmarshal(encoded, &out)); err != nil {
		t.Fatal(err)
	}
	return out
}

// define adds a change, and reports whether that took all earlier ones.
func (d *drafting) define(c *largeCatalog, change metastore.CatalogChange) (resent bool, err error) {
	if change.NeedsID() {
		change.ViewID = c.do(metastore.ReserveID{}).Preview.ViewID
	}
	all := append(slices.Clip(d.changes), change)
	reply, err := c.s.ExtendDraft(metastore.ExtendDraft{Txn: d.txn, After: d.step, Changes: overTheWire(c, all[len(d.changes):])}, 1, c.name())
	if resent = err == nil && reply.Preview == nil; resent {
		reply, err = c.s.ExtendDraft(metastore.ExtendDraft{Txn: d.txn, Changes: overTheWire(c, all)}, 1, c.name())
	}
	if err == nil {
		d.step, d.changes, d.preview = reply.Step, all, metastore.ExtendPreview(d.preview, overTheWire(c, reply))
	}
	return resent, err
}

// provisional matches what only the commit fixes.
var provisional = regexp.MustCompile(`"(version|write_epoch|credential)": \d+`)

func catalogText(s *metastore.MetaSnapshot) string {
	var text []byte
	for _, list := range []any{s.Tables, s.Views, s.Hidden, s.Sequences, s.Objects, s.Schemas, s.Users} {
		if reflect.ValueOf(list).Len() > 0 {
			encoded, _ := json.MarshalIndent(list, "", "")
			text = append(text, encoded...)
		}
	}
	for _, t := range slices.Concat(s.Tables, s.Views) {
		table, _ := s.TableNamed(t.Schema, t.Name)
		view, _ := s.ViewNamed(t.Schema, t.Name)
		text = fmt.Appendln(text, t.ID, "is found by name:", t == table || t == view)
	}
	return provisional.ReplaceAllString(string(text), "")
}

var draftSeeds = flag.Uint64("draft-seeds", 5, "the number of random histories in which drafts are compared with a full replay")

func TestADraftShowsWhatAllItsChangesWould(t *testing.T) {
	continued := 0
	for seed := range *draftSeeds {
		c := newLargeCatalog(t, 0)
		r := randomCatalog{rand.New(rand.NewPCG(seed, 2)), c.s}
		var d, savepoint drafting
		for step := range 400 {
			if step%20 == 0 {
				d, savepoint = drafting{txn: "own"}, drafting{txn: "own"}
			}
			change := oneOf(r, r.change(""), r.otherChange(), r.dependentChange(""), renaming(r.relation(false).ID, r.name()))
			switch table := r.relation(false); r.IntN(12) {
			case 0, 1, 2, 3:
				other := r.anyRequest(c.name())
				applyTo(t, c.s, other.Command(), other)
			case 4:
				savepoint = d
			case 5:
				d = savepoint
			case 6:
				if locked := applyTo(t, c.s, metastore.CmdLockTable, metastore.LockTable{RequestID: c.name(), ID: table.ID, Version: table.Version, Holder: d.txn}).Table; locked != nil {
					change = metastore.CatalogChange{Unlock: &metastore.HeldLock{ID: locked.ID, Version: locked.Version}}
				}
			}
			if change.Alter != nil && !slices.ContainsFunc(d.changes, func(c metastore.CatalogChange) bool { return c.Unlock != nil && c.Unlock.ID == change.Alter.ID }) {
				continue
			}
			resent, err := d.define(c, change)
			if err != nil {
				if lock := change.Unlock; lock != nil {
					c.do(metastore.UnlockTable{ID: lock.ID, Epoch: lock.Version})
				}
				continue
			}
			if !resent && len(d.changes) > 1 {
				continued++
			}
			whole, err := c.s.ExtendDraft(metastore.ExtendDraft{Txn: "whole", Changes: overTheWire(t, d.changes)}, 1, c.name())
			if err != nil {
				t.Errorf("seed %d, step %d: the draft accepts changes that fail together: %v", seed, step, err)
				break
			}
			s := c.s.Snapshot()
			if diff := gocmp.Diff(catalogText(overTheWire(t, whole.Preview).Apply(s)), catalogText(d.preview.Apply(s))); diff != "" {
				t.Errorf("seed %d, step %d: %s", seed, step, diff)
				break
			}
		}
	}
	if continued < 150 {
		t.Errorf("only %d changes have continued a draft", continued)
	}
}

func TestATransactionKeepsItsDraftBesideUnrelatedWork(t *testing.T) {
	c, d := newLargeCatalog(t, 0), drafting{txn: "own"}
	define := func(change metastore.CatalogChange) {
		t.Helper()
		if resent, err := d.define(c, change); resent || err != nil {
			t.Fatalf("change %d: resent %t, %v", len(d.changes), resent, err)
		}
	}
	for _, name := range []string{"create", "drop", "alter", "swap", "heartbeat"} {
		old, own := c.create(false, true), c.create(true, true)
		define(metastore.CatalogChange{Publish: &metastore.PublishTable{ID: own.ID}})
		define(metastore.CatalogChange{View: c.viewOf(old)})
		define(metastore.CatalogChange{Comment: &metastore.Comment{Relation: old.ID, Text: "before the lock"}})
		locked := c.do(metastore.LockTable{ID: old.ID, Version: old.Version, Holder: d.txn}).Table
		define(metastore.CatalogChange{Unlock: &metastore.HeldLock{ID: old.ID, Version: locked.Version}})
		savepoint := d
		define(renaming(own.ID, "undone"))
		d = savepoint
		define(renaming(old.ID, name))
		c.do(metastore.LockTable{ID: old.ID, Version: locked.Version, Holder: d.txn, Renew: true, UntilUnixMS: 1})
		c.do(metastore.AllocateValues{ID: old.Columns[0].Sequence.ID})
		c.do(metastore.CreateSchema{Name: name})
		smallChanges[name](c)
	}
	c.do(metastore.CommitTransaction{RequestID: d.txn, Changes: d.changes})
	if _, ok := c.s.Snapshot().TableNamed(catalog.DefaultSchema, "swap"); !ok || len(c.s.drafts.open) != 0 {
		t.Errorf("renamed: %t, drafts left: %d", ok, len(c.s.drafts.open))
	}
}

func TestATransactionKeepsANameThatAnotherCommits(t *testing.T) {
	c, d := newLargeCatalog(t, 0), drafting{txn: "own"}
	rival, own := c.create(false, false), c.create(true, false)
	if _, err := d.define(c, metastore.CatalogChange{Publish: &metastore.PublishTable{ID: own.ID}}); err != nil {
		t.Fatal(err)
	}
	for _, other := range []metastore.Request{metastore.Heartbeat{Node: 1}, renaming(rival.ID, own.Name).Rename, metastore.Heartbeat{Node: 1}} {
		c.do(other)
		if found, _ := d.preview.Apply(c.s.Snapshot()).TableNamed(own.Schema, own.Name); found.ID != own.ID {
			t.Errorf("after %s the name leads to table %d", other.Command(), found.ID)
		}
	}
	if _, err := d.define(c, metastore.CatalogChange{View: c.viewOf(own)}); sqlstate.CodeOf(err) != sqlstate.DuplicateTable {
		t.Errorf("the next change: %v", err)
	}
}

func TestARivalForANameKeepsItsForeignKeys(t *testing.T) {
	for _, role := range []string{"parent", "child"} {
		c, d := newLargeCatalog(t, 0), drafting{txn: "own"}
		parent, child := metastoretest.PlainTable("parent", 1), metastoretest.PlainTable("child", 1)
		parent.PrimaryKey = []int{0}
		parent = c.do(metastore.CreateTable{Table: parent}).Table
		lock := c.do(metastore.LockTable{ID: parent.ID, Version: parent.Version}).Table.Lock
		child.ForeignKeys = []catalog.ForeignKey{{Name: "up", Columns: []int{1}, Parent: parent.ID, ParentColumns: []int{1}}}
		child = c.do(metastore.CreateTable{Table: child, ParentLocks: &metastore.ParentLocks{Epochs: []uint64{lock.Epoch}}}).Table
		c.do(metastore.UnlockTable{ID: parent.ID, Epoch: lock.Epoch})
		own := c.create(false, false)
		if _, err := d.define(c, metastore.CatalogChange{Comment: &metastore.Comment{Relation: own.ID, Text: "mine"}}); err != nil {
			t.Fatal(err)
		}
		rival, _ := c.s.Snapshot().TableNamed(own.Schema, role)
		c.do(renaming(own.ID, "old").Rename)
		for _, holder := range []*catalog.Table{own, rival} {
			c.do(renaming(rival.ID, holder.Name).Rename)
			s := d.preview.Apply(c.s.Snapshot())
			if found, ok := s.TableNamed(holder.Schema, holder.Name); !ok || found.ID != holder.ID {
				t.Errorf("%s: the name %s leads to %v", role, holder.Name, found)
			}
			if keys := append(s.ReferencesFrom(child.ID), s.ReferencesTo(parent.ID)...); len(keys) != 2 || keys[0].Hidden || keys[1].Hidden {
				t.Errorf("%s as %s: references %+v", role, holder.Name, keys)
			}
		}
	}
}

func TestDraftsAreBounded(t *testing.T) {
	for name, exceed := range map[string]func(*largeCatalog, drafting){
		"steps": func(c *largeCatalog, d drafting) {
			for range maxDraftSteps {
				d.define(c, renaming(1, c.name()))
			}
		},
		"drafts": func(c *largeCatalog, _ drafting) {
			for range maxDrafts {
				c.s.ExtendDraft(metastore.ExtendDraft{Txn: c.name()}, 1, c.name())
			}
		},
		"bytes": func(c *largeCatalog, _ drafting) { c.s.ExtendDraft(metastore.ExtendDraft{}, maxDraftBytes, c.name()) },
		"age": func(c *largeCatalog, _ drafting) {
			for range maxDraftAge + 1 {
				c.do(metastore.Heartbeat{Node: 1})
			}
		},
	} {
		c, d := newLargeCatalog(t, 1), drafting{txn: "own"}
		d.define(c, renaming(1, "first"))
		exceed(c, d)
		if resent, err := d.define(c, renaming(1, "last")); !resent || err != nil {
			t.Errorf("past the bound of %s: resent %t, %v", name, resent, err)
		}
	}
}

func TestALargeCommitIsPacked(t *testing.T) {
	c := newLargeCatalog(t, 1)
	comment := func(text string) metastore.CatalogChange {
		return metastore.CatalogChange{Comment: &metastore.Comment{Relation: 1, Text: text}}
	}
	changes := append(slices.Repeat([]metastore.CatalogChange{comment(strings.Repeat("x", 60_000))}, 20), comment("last"))
	_, packed, err := metastore.PackChanges(changes)
	if err != nil {
		t.Fatal(err)
	}
	mustReject(t, applyTo(t, c.s, metastore.CmdCommitTransaction, metastore.CommitTransaction{RequestID: "cut", Packed: packed[:len(packed)-1]}), sqlstate.InvalidParameter)
	commit := metastore.CommitTransaction{RequestID: "whole", Packed: packed}
	if first := c.do(commit); c.do(commit).Version != first.Version || c.s.tables.Relation(1).Comment != "last" {
		t.Error("the commit has not run exactly once")
	}
}

func TestPackedChangesAreBounded(t *testing.T) {
	noise := make([]byte, metastore.MaxPackedBytes)
	rand.NewChaCha8([32]byte{}).Read(noise)
	changes := []metastore.CatalogChange{{Comment: &metastore.Comment{Text: fmt.Sprintf("%x", noise)}}}
	if _, _, err := metastore.PackChanges(changes); sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
		t.Errorf("changes that do not compress: %v", err)
	}
}
