package archiveproto

import (
	"cmp"
	"maps"

	"skein/internal/base/sorted"
	"skein/internal/metastore"
)

// Compose returns a delta with the effect of several in turn, so that Apply copies the catalog's lists only once. The
// result may drop a key that the catalog lacks, or one that it also puts back.
func Compose(deltas []Delta) Delta {
	switch len(deltas) {
	case 0:
		return Delta{}
	case 1:
		return deltas[0]
	}
	a, b := Compose(deltas[:len(deltas)/2]), Compose(deltas[len(deltas)/2:])
	return Delta{
		Tables:    composeLists(relationOrder, a.Tables, b.Tables),
		Views:     composeLists(relationOrder, a.Views, b.Views),
		Objects:   composeLists(objectOrder, a.Objects, b.Objects),
		Sequences: composeLists(sequenceOrder, a.Sequences, b.Sequences),
		Schemas:   composeLists(schemaOrder, a.Schemas, b.Schemas),
		Users:     composeLists(userOrder, a.Users, b.Users),
		Nodes:     composeLists(nodeOrder, a.Nodes, b.Nodes),
		Comments:  composeMaps(a.Comments, b.Comments),
		Settings:  composeMaps(a.Settings, b.Settings),
		Policy:    cmp.Or(b.Policy, a.Policy),
	}
}

func composeLists[T any, K cmp.Ordered](order sorted.Order[T, K], a, b metastore.Difference[T, K]) metastore.Difference[T, K] {
	keys := sorted.By(func(key K) K { return key })
	return metastore.Difference[T, K]{Changed: order.Patch(a.Changed, b.Dropped, b.Changed), Dropped: keys.Patch(a.Dropped, nil, b.Dropped)}
}

func composeMaps(a, b map[string]*string) map[string]*string {
	if a == nil {
		return b
	}
	both := maps.Clone(a)
	maps.Copy(both, b)
	return both
}
