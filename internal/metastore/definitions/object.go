package definitions

import (
	"cmp"
	"encoding/json"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/access"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/recordset"
	"skein/internal/metastore/tablecheck"
	"skein/internal/metastore/tableset"
	"skein/internal/privilege"
	"skein/sqlstate"
)

const objectKind kindID = 3

func init() {
	registerKind(objectKind, newObjectSet)
	register(defineObject)
}

// maxObjectBytes limits the total size of all function and type definitions, which every snapshot carries.
const maxObjectBytes = 8 << 20

// storedObject is an object with the size of its record.
type storedObject struct {
	*catalog.Object
	size int
}

func (o storedObject) terms() []tableset.Term {
	terms := []tableset.Term{tableset.InSchema(o.Schema), tableset.Called(tableset.Name{Schema: o.Schema, Name: o.Name})}
	if o.Temporary != nil {
		terms = append(terms, tableset.OnGateway(o.Temporary.Gateway))
	}
	if o.Relabeled != 0 {
		terms = append(terms, tableset.Relabeled)
	}
	if name := o.ExtensionName(); name != "" {
		terms = append(terms, tableset.InExtension(name))
	}
	if o.Domain != nil {
		for _, id := range o.DomainUses() {
			terms = append(terms, tableset.Uses(id))
		}
	}
	if f := o.Function; f != nil {
		terms = append(terms, tableset.QueryTerms(&f.Body, f.Uses())...)
	}
	return terms
}

var recordObject = journal.Reserve('O')

// objectSet is the kind of functions, enum types and domains.
type objectSet struct {
	standalone
	*journal.Journal
	byID  *recordset.Set[catalog.ObjectID, storedObject]
	bytes int // of all records
	shown recordset.List[catalog.ObjectID, storedObject, *catalog.Object]
}

func newObjectSet(s *Set) kind {
	return &objectSet{Journal: s.Journal, byID: recordset.New[catalog.ObjectID](storedObject.terms)}
}

func objectRef(id catalog.ObjectID) ref { return ref{kind: objectKind, id: uint64(id)} }

func functionReader(o *catalog.Object) reader {
	return reader{ref: objectRef(o.ID), View: &o.Function.Body, uses: o.Function.Uses(), name: o.Name}
}

func (s *objectSet) clone(into *Set) kind {
	return &objectSet{Journal: into.Journal, byID: s.byID.Clone(), bytes: s.bytes}
}

func (s *objectSet) load(record byte, _ uint64, value []byte) (bool, error) {
	if record != recordObject {
		return false, nil
	}
	return true, decode(value, func(o catalog.Object) { s.replace(o.ID, storedObject{&o, len(value)}) })
}

func (s *objectSet) snapshot(snap *metastore.MetaSnapshot) {
	snap.Objects = s.shown.Of(s.byID, func(o *catalog.Object) catalog.ObjectID { return o.ID }, func(o storedObject) (*catalog.Object, bool) { return o.Object, true })
}

func (s *objectSet) list(_ *Set, in *scope) (list []entry) {
	for _, o := range inScope(s.byID, in) {
		list = append(list, entry{
			Object: privilege.Object{Kind: o.Kind(), ID: uint64(o.ID)}, ref: objectRef(o.ID), acl: o.ACL, schema: o.Schema, temporary: o.Temporary,
		})
	}
	return list
}

func (s *objectSet) describe(r ref) string { return s.get(catalog.ObjectID(r.id)).String() }

func (s *objectSet) setACL(_ *Set, r ref, acl *privilege.ACL) {
	o := *s.get(catalog.ObjectID(r.id))
	o.ACL = acl
	s.put(&o)
}

// comment takes no request, because DefineObject sets the comments of functions and types.
func (*objectSet) comment(*Set, *metastore.Comment) (bool, *sqlstate.Error) { return false, nil }

func (s *objectSet) remove(set *Set, r ref) {
	if id := catalog.ObjectID(r.id); s.get(id) != nil {
		s.replace(id, storedObject{})
		s.Erase(recordObject, r.id)
		dropLiveDefaults(set, id)
	}
}

func (s *objectSet) readers(in *scope) (list []reader) {
	for _, o := range inScope(s.byID, in) {
		if o.Function != nil {
			list = append(list, functionReader(o.Object))
		}
	}
	return list
}

func (s *objectSet) setQuery(r reader) {
	o := *s.get(catalog.ObjectID(r.ref.id))
	f := *o.Function
	o.Function, f.Body = &f, *r.View
	o.Revision++
	s.put(&o)
}

func (s *objectSet) dependents(of ref) []ref {
	list := readerRefs(needing(s, of))
	if of.kind != objectKind {
		return list
	}
	for _, o := range s.domainsUsing(catalog.ObjectID(of.id)) {
		if s.get(catalog.ObjectID(of.id)).Function == nil { // See checkDomainDrops.
			list = append(list, objectRef(o.ID))
		}
	}
	return list
}

// checkDrop refuses to drop a type while a table that stays has a column of it. That holds with
// CASCADE too, because only a gateway knows what else depends on a column.
func (s *objectSet) checkDrop(set *Set, dropping []ref, cascade bool) *sqlstate.Error {
	for _, id := range idsOf[catalog.ObjectID](objectKind, dropping) {
		o := s.get(id)
		if o != nil && o.Function != nil && len(tablesCalling(set, id)) > 0 {
			gone := dropping
			if cascade {
				gone = set.withDependents(dropping...)
			}
			if err := checkUncalled(set, o, gone); err != nil {
				return err
			}
		}
		if o == nil || o.Enum == nil {
			continue
		}
		if users := set.tables.Matching(tableset.Uses(id), func(r *tableset.Record) bool {
			return !r.Hidden && r.Table.View == nil && enumColumn(r.Table.Columns, id) >= 0 && !slices.Contains(dropping, relationRef(r.Table.ID))
		}); len(users) > 0 {
			t := set.tables.Relation(users[0])
			return sqlstate.New(sqlstate.DependentObjects, "cannot drop %s because column %q of table %s depends on it", o, t.Columns[enumColumn(t.Columns, id)].Name, t.QualifiedName()).
				WithHint("Use DROP TYPE ... CASCADE to drop the column too, or change the column's type.")
		}
	}
	return checkDomainDrops(set, dropping, cascade)
}

// find returns the objects with a term, by id.
func (s *objectSet) find(t tableset.Term) (list []*catalog.Object) {
	for _, o := range s.byID.Find(t) {
		list = append(list, o.Object)
	}
	return list
}

// replace changes an object in memory. The zero value deletes it.
func (s *objectSet) replace(id catalog.ObjectID, o storedObject) {
	s.bytes += o.size - s.byID.Put(id, o).size
}

// get returns the function or type with an id, or nil.
func (s *objectSet) get(id catalog.ObjectID) *catalog.Object { return s.byID.Get(id).Object }

// put stores an object as it is.
func (s *objectSet) put(o *catalog.Object) {
	s.Write(recordObject, uint64(o.ID), o)
	s.replace(o.ID, storedObject{o, s.Size(recordObject, uint64(o.ID))})
}

func defineObject(s *Set, r *metastore.DefineObject) metastore.Answer {
	if err := checkMirroredLabels(s, r); err != nil {
		return metastore.Reject(err)
	}
	o, old := r.Object, s.objects.get(r.Object.ID)
	switch {
	case o.Name == "" || (o.Function == nil) == (o.Enum == nil && o.Domain == nil) || o.Enum != nil && o.Domain != nil:
		return metastore.Reject(sqlstate.New(sqlstate.InvalidObjectDefinition, "an object has a name, and is either a function or a type"))
	case o.ID == 0:
		o.ACL, o.Relabeled = s.roles.policy.OrInitial().NewACL(o.Kind(), o.ACL.OwnerName(), o.Schema), 0
	case old == nil || old.Revision != o.Revision || old.Kind() != o.Kind() || (old.Domain == nil) != (o.Domain == nil):
		return metastore.Reject(sqlstate.New(sqlstate.SerializationFailure, "another statement has changed or dropped %s", &o).WithHint("Run the statement again."))
	case !s.roles.actor(o.ACL.OwnerName()).Owns(old.ACL),
		o.IsDefiner() && !s.roles.actor(o.ACL.OwnerName()).Is(old.ACL.OwnerName()): // pg_all_access must not lend the owner's identity.
		return metastore.Reject(access.NotOwner(old.String(), old.ACL))
	default:
		o.ACL, o.Relabeled = old.ACL, old.Relabeled
	}
	if o.Function != nil {
		o.Function = functionWithEnums(*o.Function, s.objects.get)
	}
	place := &catalog.Table{Schema: o.Schema, Name: o.Name, Temporary: o.Temporary}
	if err := cmp.Or(tablecheck.Name(string(o.Kind()), o.Name), s.checkSchema(place), checkNewMember(s, &o), checkDomainName(s, &o), checkObject(s, &o)); err != nil {
		return metastore.Reject(err)
	}
	current, err := withCurrentCopies(&o, s.objects.get)
	if err != nil {
		return metastore.Reject(err)
	}
	o = *current
	var checked []catalog.TableID
	if r.Checked != nil {
		checked = *r.Checked
	}
	domains, err := changedDomains(s, old, &o, checked)
	if err != nil {
		return metastore.Reject(err)
	}
	if err := cmp.Or(followEnum(s, old, &o), followFunction(s, old, &o)); err != nil {
		return metastore.Reject(err)
	}
	if o.ID == 0 {
		o.ID = catalog.ObjectID(s.Counters.NextTable)
		s.Counters.NextTable++
	}
	s.Counters.Version++
	o.Revision++
	s.objects.put(&o)
	storeDomains(s, domains)
	return s.Accepted(nil)
}

// checkObject checks a definition against the rest of the catalog.
func checkObject(s *Set, o *catalog.Object) *sqlstate.Error {
	encoded, err := json.Marshal(o)
	if err != nil {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "encoding %s: %w", o, err)
	}
	size := s.objects.bytes - s.objects.byID.Get(o.ID).size + len(encoded)
	current := o.WithCurrentRowTypes(s.tables.Relation)
	for _, other := range s.objects.find(tableset.Called(tableset.Name{Schema: o.Schema, Name: o.Name})) {
		switch {
		case other.ID == o.ID || !other.WithCurrentRowTypes(s.tables.Relation).SameSignature(current):
		case o.Function != nil && catalog.HasDomains(slices.Concat(o.Function.Params, other.Function.Params)) && o.Signature() != other.Signature():
			return sqlstate.New(sqlstate.FeatureNotSupported, "%s would differ from %s only by domains", o, other).WithHint("Give it another name.")
		case o.Kind() == privilege.Function:
			return sqlstate.New(sqlstate.DuplicateFunction, "%s already exists", o)
		default:
			return sqlstate.New(sqlstate.DuplicateObject, "%s already exists", o)
		}
	}
	switch {
	case len(o.Comment) > maxCommentBytes:
		return commentTooLong(o.Comment)
	case size > maxObjectBytes && len(encoded) > s.objects.byID.Get(o.ID).size:
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the descriptions of all functions and types would exceed %d MiB", maxObjectBytes>>20).
			WithHint("Drop those that are not needed.")
	case o.Function == nil:
		return nil
	case o.IsRoutine() && o.ID != 0 && !s.objects.get(o.ID).IsRoutine() && len(s.withDependents(objectRef(o.ID))) > 1:
		return sqlstate.New(sqlstate.DependentObjects, "%s cannot be replaced by one in PL/pgSQL, because a definition calls it", o).
			WithHint("Views, policies and SQL functions can call only SQL functions.")
	case o.ID != 0 && functionReader(o).needsAny(s.withDependents(objectRef(o.ID))):
		return sqlstate.New(sqlstate.FeatureNotSupported, "%s would depend on itself: a recursive function is not supported", o).
			WithHint("Use WITH RECURSIVE in its body.")
	}
	return checkReader(s, functionReader(o))
}
