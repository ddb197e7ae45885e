package definitions

import (
	"cmp"
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/recordset"
	"skein/internal/privilege"
)

// Draft is the catalog with the changes of an open transaction. It follows the committed catalog for as long as no commit
// touches what those changes have read or written. A Draft is not replicated, and nothing depends on it but previews.
type Draft struct {
	committed, set *Set
	own            *footprint

	// These are the committed ones at the last rebase.
	counters journal.Counters
	policy   *privilege.Policy
	comments map[string]string
}

// NewDraft returns the draft of a transaction without changes.
func NewDraft(s *Set) *Draft {
	fork := s.host.Fork()
	fork.tables.Follow(s.tables)
	fork.sequences.byID.Follow(s.sequences.byID)
	fork.objects.byID.Follow(s.objects.byID)
	fork.schemas.byName.Follow(s.schemas.byName)
	fork.roles.users.Follow(s.roles.users)
	return &Draft{committed: s, set: fork, own: newFootprint(), counters: s.Counters, policy: s.roles.policy, comments: s.schemas.comments}
}

// Extend returns another Draft with further changes, and their effect. It returns neither a Draft nor an error if d is
// outdated, and d must then be dropped.
func (d *Draft) Extend(changes []metastore.CatalogChange) (*Draft, metastore.DraftReply, error) {
	if !d.rebase(changes) || slices.ContainsFunc(changes, d.reachesBack) {
		return nil, metastore.DraftReply{}, nil
	}
	s, next := d.set.host.Fork(), *d
	next.set, next.own = s, &footprint{d.own.claims.Clone(), d.own.definesSequence}
	if err := applyChanges(s, d.committed, next.own, changes).Err(); err != nil {
		return nil, metastore.DraftReply{}, err
	}
	return &next, metastore.DraftReply{Preview: previewOf(d.committed, s, changes), Touched: &metastore.Touched{
		Relations: keysOf(s.tables.Changes()), Objects: keysOf(s.objects.byID.Changes()), Sequences: keysOf(s.sequences.byID.Changes()),
		Schemas: keysOf(s.schemas.byName.Changes()), Users: keysOf(s.roles.users.Changes()),
	}}, nil
}

// reachesBack reports whether a change may give the earlier ones another effect. See footprint.shields.
func (d *Draft) reachesBack(c metastore.CatalogChange) bool {
	if c.Sequence != nil || c.RenameSchema != nil {
		return !d.own.definesSequence && d.own.claims.Len() > 0
	}
	return d.set.tables.Stored(c.Creates()) != d.committed.tables.Stored(c.Creates())
}

func keysOf[K cmp.Ordered, V comparable](changes []recordset.Change[K, V]) (keys []K) {
	for _, c := range changes {
		keys = append(keys, c.Key)
	}
	slices.Sort(keys)
	return keys
}

// rebase applies what was committed since the last call, and reports false at a conflict.
func (d *Draft) rebase(next []metastore.CatalogChange) bool {
	locks := map[catalog.TableID]bool{}
	for _, c := range next {
		if c.Unlock != nil {
			locks[c.Unlock.ID] = true
		}
	}
	s, from := d.set, d.committed
	s.leases.byGateway = maps.Clone(from.leases.byGateway)
	return d.policy == from.roles.policy && maps.Equal(d.comments, from.schemas.comments) && d.rebaseCounters() &&
		s.tables.Rebase(locks) && s.sequences.rebase() && s.objects.rebase() && s.schemas.byName.Rebase() && s.roles.users.Rebase()
}

// rebaseCounters reports false if the draft has given a schema or a role an id that is now taken.
func (d *Draft) rebaseCounters() bool {
	own, was, now := &d.set.Counters, d.counters, d.committed.Counters
	if min(own.NextSchema, now.NextSchema) > was.NextSchema || min(own.NextUser, now.NextUser) > was.NextUser {
		return false
	}
	own.Version += now.Version - was.Version
	own.NextTable, own.NextSchema, own.NextUser = max(own.NextTable, now.NextTable), max(own.NextSchema, now.NextSchema), max(own.NextUser, now.NextUser)
	d.counters = now
	return true
}

func (s *sequenceSet) rebase() bool {
	for _, u := range s.byID.Pull() {
		drawn := u.Was != nil && u.Now != nil && u.Was.Sequence == u.Now.Sequence && u.Was.ACL == u.Now.ACL
		if u.Written() || u.Read && !drawn {
			return false
		}
		s.replace(u.Key, u.Now)
	}
	return true
}

func (s *objectSet) rebase() bool {
	for _, u := range s.byID.Pull() {
		if u.Conflicts() || u.Now.Object != nil && u.Now.Relabeled != 0 { // See checkRelabeled.
			return false
		}
		s.replace(u.Key, u.Now)
	}
	return true
}
