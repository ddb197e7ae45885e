package definitions

import (
	"fmt"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/recordset"
	"skein/internal/metastore/tableset"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// kindID is the position of a kind in the order of visits, counted from 0. It is not stored. Errors and
// the replay of log entries depend on that order, so a new kind takes the next number.
type kindID int

// kinds has the constructor of each kind.
var kinds = map[kindID]func(*Set) kind{}

// registerKind adds a kind to every Set. Call it from the init function of the kind's file. The Set
// that newKind gets has its journal and its tables.
func registerKind(id kindID, newKind func(*Set) kind) {
	if kinds[id] != nil {
		panic(fmt.Sprintf("two kinds of object have the id %d", id))
	}
	kinds[id] = newKind
}

// A kind holds the catalog objects of one kind. A method that takes one ref receives only refs of this kind. A method
// that takes several receives refs of all kinds. All lists have a deterministic order.
type kind interface {
	store
	// clone returns an independent copy for another Set, which has its journal and its tables.
	clone(*Set) kind

	// list returns at least the objects in a scope, or all for nil.
	list(*Set, *scope) []entry
	// describe names an existing object in messages, with its kind.
	describe(ref) string
	// setACL keeps the object's version, so running plans and writes go on.
	setACL(*Set, ref, *privilege.ACL)
	// comment applies a request if that names an object of this kind. The last kind is asked first.
	comment(*Set, *metastore.Comment) (named bool, err *sqlstate.Error)
	// remove deletes an object without any check. It ignores one that is gone.
	remove(*Set, ref)

	// The remaining methods have defaults in standalone.

	// dependents returns the objects that need one of any kind. RESTRICT refuses to drop that one, and
	// CASCADE drops the dependents too.
	dependents(of ref) []ref
	// parts returns the objects that belong to one of some others. A part is dropped with the object
	// that it belongs to, and has the same owner.
	parts(of []ref) []entry
	// checkDrop is the first check of a drop, and the only one with CASCADE.
	checkDrop(s *Set, dropping []ref, cascade bool) *sqlstate.Error
	// restrict rejects a drop without CASCADE that would change a remaining object, such as a table that would lose a
	// foreign key. dropping includes the parts.
	restrict(dropping []ref) *sqlstate.Error
	// stage says when the objects are dropped, if a command drops several kinds.
	stage() dropStage
}

// standalone has the defaults for a kind whose objects depend on nothing, and can always be dropped.
type standalone struct{}

func (standalone) dependents(ref) []ref                        { return nil }
func (standalone) parts([]ref) []entry                         { return nil }
func (standalone) checkDrop(*Set, []ref, bool) *sqlstate.Error { return nil }
func (standalone) restrict([]ref) *sqlstate.Error              { return nil }
func (standalone) stage() dropStage                            { return dropFirst }

// ref identifies an object among all kinds, by its id or by its name.
type ref struct {
	kind kindID
	id   uint64
	name string
}

// refsOf returns the refs of some objects of a kind.
func refsOf[ID ~uint64](k kindID, ids ...ID) (refs []ref) {
	for _, id := range ids {
		refs = append(refs, ref{kind: k, id: uint64(id)})
	}
	return refs
}

// idsOf returns the ids of those refs that are of a kind.
func idsOf[ID ~uint64](k kindID, refs []ref) (ids []ID) {
	for _, r := range refs {
		if r.kind == k {
			ids = append(ids, ID(r.id))
		}
	}
	return ids
}

// entry has the properties that objects of all kinds share.
type entry struct {
	privilege.Object // its name in a change of privileges
	ref              ref
	acl              *privilege.ACL
	schema           string             // the containing schema, if any
	temporary        *catalog.Temporary // the owning session, if any
	hidden           bool               // no statement can name it yet
	part             bool               // see kind.parts
	permanent        bool               // DROP OWNED leaves it
}

// scope narrows a search to the objects that have one of some ids or terms, and to the schemas of some names.
type scope struct {
	ids     []uint64
	terms   []tableset.Term
	schemas []string
}

func idsIn[ID ~uint64](in *scope) (ids []ID) {
	for _, id := range in.ids {
		ids = append(ids, ID(id))
	}
	return ids
}

// inScope returns the records in a scope, or all for nil.
func inScope[ID ~uint64, V comparable](records *recordset.Set[ID, V], in *scope) []V {
	if in == nil {
		return slices.Collect(records.All())
	}
	return records.Select(idsIn[ID](in), in.terms)
}

// entries is kind.list for all kinds.
func (s *Set) entries(in *scope) (list []entry) {
	for _, k := range s.kinds {
		list = append(list, k.list(s, in)...)
	}
	return list
}

// matching returns the objects with a term that f holds for.
func (s *Set) matching(t tableset.Term, f func(entry) bool) (refs []ref) {
	for _, e := range s.entries(&scope{terms: []tableset.Term{t}}) {
		if f(e) {
			refs = append(refs, e.ref)
		}
	}
	return refs
}

// parts returns the parts of some objects.
func (s *Set) parts(of ...ref) (list []entry) {
	for _, k := range s.kinds {
		list = append(list, k.parts(of)...)
	}
	return list
}

func (s *Set) describe(r ref) string { return s.kinds[r.kind].describe(r) }

func (s *Set) setACL(r ref, acl *privilege.ACL) { s.kinds[r.kind].setACL(s, r, acl) }
