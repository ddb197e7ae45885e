package archiveproto

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/base/sorted"
	"skein/internal/metastore"
	"skein/internal/proto/staging"
)

// Content returns what a restore uses of the metadata. That excludes temporary and staged objects, locks, metadata
// versions, the placement of replicas, and all but the ids of the nodes.
func Content(s *metastore.MetaSnapshot) *metastore.MetaSnapshot {
	c := canonical(Lasting(s))
	c.Policy = c.Policy.OrInitial()
	return c
}

// Lasting has the objects of Content, but shares their records with s.
func Lasting(s *metastore.MetaSnapshot) *metastore.MetaSnapshot { return lasting(s, s.Tables) }

// lasting takes the visible tables separately, because s may have only some.
func lasting(s *metastore.MetaSnapshot, visible []*catalog.Table) *metastore.MetaSnapshot {
	transient := func(t *catalog.Table) bool { return t.Temporary != nil || staging.IsSchema(t.Schema) }
	return &metastore.MetaSnapshot{
		ClusterID: s.ClusterID, Comments: s.Comments, Settings: metastore.PortableSettings(s), Users: s.Users, Policy: s.Policy, Nodes: s.InUse(),
		Tables: without(s.Tables, transient), Views: without(s.Views, transient), Compatibility: s.Compatibility,
		Schemas: without(s.Schemas, func(c metastore.Schema) bool { return staging.IsSchema(c.Name) }),
		Objects: without(s.Objects, func(o *catalog.Object) bool { return staging.IsSchema(o.Schema) || o.Temporary != nil }),
		Sequences: without(s.Sequences, func(q *metastore.SequenceState) bool {
			_, owned := relationOrder.Search(visible, q.OwnerTable)
			return q.Temporary != nil || staging.IsSchema(q.Schema) || q.OwnerTable != 0 && !owned
		}),
	}
}

func without[T any](list []T, omit func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), omit)
}

// canonical replaces the records in a result of lasting by copies without the fields that no restore reads.
func canonical(c *metastore.MetaSnapshot) *metastore.MetaSnapshot {
	for _, relations := range [][]*catalog.Table{c.Tables, c.Views} {
		for i, shared := range relations {
			t := *shared
			t.Version, t.WriteEpoch, t.Lock, t.Mirror, t.Tablets = 0, 0, nil, "", slices.Clone(t.Tablets)
			t.SortKeyVersion, t.View = 0, t.View.WithoutCompleteness()
			for k := range t.Tablets {
				tablet := &t.Tablets[k]
				tablet.Generation, tablet.Replicas, tablet.Founders = 0, nil, nil
			}
			relations[i] = &t
		}
	}
	for i, shared := range c.Sequences {
		q := *shared
		q.Version, q.Changes = 0, 0
		c.Sequences[i] = &q
	}
	for i, n := range c.Nodes {
		c.Nodes[i] = metastore.NodeInfo{ID: n.ID}
	}
	return c
}

// ChangedContent returns the Content of two snapshots without the list elements that they share. Diff gives the same
// result for these parts as for the whole.
func ChangedContent(before, after *metastore.MetaSnapshot) (was, is *metastore.MetaSnapshot) {
	a, b := *before, *after
	a.Tables, b.Tables = unshared(relationOrder, a.Tables, b.Tables)
	a.Views, b.Views = unshared(relationOrder, a.Views, b.Views)
	a.Objects, b.Objects = unshared(objectOrder, a.Objects, b.Objects)
	a.Schemas, b.Schemas = unshared(schemaOrder, a.Schemas, b.Schemas)
	a.Users, b.Users = unshared(userOrder, a.Users, b.Users)
	a.Sequences, b.Sequences = unshared(sequenceOrder, a.Sequences, b.Sequences)
	// A sequence appears and disappears with its table, even if its own record stays the same.
	owned := slices.DeleteFunc(ownedBy(after.Sequences, addedOrRemoved(a.Tables, b.Tables)), func(q *metastore.SequenceState) bool {
		_, listed := sequenceOrder.Search(b.Sequences, q.ID)
		return listed
	})
	a.Sequences, b.Sequences = sequenceOrder.Patch(a.Sequences, nil, owned), sequenceOrder.Patch(b.Sequences, nil, owned)
	return canonical(lasting(&a, before.Tables)), canonical(lasting(&b, after.Tables))
}

func addedOrRemoved(before, after []*catalog.Table) (ids []catalog.TableID) {
	for i, j := range relationOrder.Changes(before, after) {
		if i < 0 {
			ids = append(ids, after[j].ID)
		} else if j < 0 {
			ids = append(ids, before[i].ID)
		}
	}
	return ids
}

// ownedBy returns the sequences of some tables, whose ids are sorted.
func ownedBy(sequences []*metastore.SequenceState, tables []catalog.TableID) (owned []*metastore.SequenceState) {
	if len(tables) == 0 {
		return nil
	}
	for _, q := range sequences {
		if _, found := slices.BinarySearch(tables, q.OwnerTable); found {
			owned = append(owned, q)
		}
	}
	return owned
}

func unshared[T any, K cmp.Ordered](order sorted.Order[T, K], before, after []T) (was, is []T) {
	for i, j := range order.Changes(before, after) {
		if i >= 0 {
			was = append(was, before[i])
		}
		if j >= 0 {
			is = append(is, after[j])
		}
	}
	return was, is
}
