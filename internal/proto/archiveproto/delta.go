package archiveproto

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"reflect"

	"skein/catalog"
	"skein/internal/base/sorted"
	"skein/internal/metastore"
	"skein/internal/privilege"
)

// Delta is the difference between two catalogs, in the fields of metastore.MetaSnapshot with the same names. All its
// lists are sorted by key.
type Delta struct {
	Tables    metastore.Difference[*catalog.Table, catalog.TableID]              `json:"tables,omitzero"`
	Views     metastore.Difference[*catalog.Table, catalog.TableID]              `json:"views,omitzero"`
	Objects   metastore.Difference[*catalog.Object, catalog.ObjectID]            `json:"objects,omitzero"`
	Sequences metastore.Difference[*metastore.SequenceState, catalog.SequenceID] `json:"sequences,omitzero"`
	Schemas   metastore.Difference[metastore.Schema, string]                     `json:"schemas,omitzero"`
	Users     metastore.Difference[metastore.User, string]                       `json:"users,omitzero"`
	Nodes     metastore.Difference[metastore.NodeInfo, catalog.NodeID]           `json:"nodes,omitzero"`
	// Comments and Settings have nil for a removed entry.
	Comments map[string]*string `json:"comments,omitempty"`
	Settings map[string]*string `json:"settings,omitempty"`
	// Policy is nil if it is unchanged.
	Policy *privilege.Policy `json:"policy,omitempty"`
}

// Empty reports whether d changes nothing.
func (d Delta) Empty() bool { return reflect.ValueOf(d).IsZero() }

var (
	relationOrder = sorted.By(func(t *catalog.Table) catalog.TableID { return t.ID })
	objectOrder   = sorted.By(func(o *catalog.Object) catalog.ObjectID { return o.ID })
	sequenceOrder = sorted.By(func(q *metastore.SequenceState) catalog.SequenceID { return q.ID })
	schemaOrder   = sorted.By(func(s metastore.Schema) string { return s.Name })
	userOrder     = sorted.By(func(u metastore.User) string { return u.Name })
	nodeOrder     = sorted.ByFunc(func(n metastore.NodeInfo) catalog.NodeID { return n.ID }, func(a, b *metastore.NodeInfo) bool { return a.ID == b.ID })
)

// Apply returns a catalog with a delta. It leaves c alone, and shares the unchanged lists and elements with it.
func Apply(c *metastore.MetaSnapshot, d Delta) *metastore.MetaSnapshot {
	out := *c
	out.Tables = relationOrder.Patch(c.Tables, d.Tables.Dropped, d.Tables.Changed)
	out.Views = relationOrder.Patch(c.Views, d.Views.Dropped, d.Views.Changed)
	out.Objects = objectOrder.Patch(c.Objects, d.Objects.Dropped, d.Objects.Changed)
	out.Sequences = sequenceOrder.Patch(c.Sequences, d.Sequences.Dropped, d.Sequences.Changed)
	out.Schemas = schemaOrder.Patch(c.Schemas, d.Schemas.Dropped, d.Schemas.Changed)
	out.Users = userOrder.Patch(c.Users, d.Users.Dropped, d.Users.Changed)
	out.Nodes = nodeOrder.Patch(c.Nodes, d.Nodes.Dropped, d.Nodes.Changed)
	out.Comments, out.Settings = patchMap(c.Comments, d.Comments), patchMap(c.Settings, d.Settings)
	out.Policy = cmp.Or(d.Policy, c.Policy)
	return &out
}

func patchMap(m map[string]string, changes map[string]*string) map[string]string {
	if len(changes) == 0 {
		return m
	}
	out := make(map[string]string, len(m))
	maps.Copy(out, m)
	for key, value := range changes {
		if value == nil {
			delete(out, key)
		} else {
			out[key] = *value
		}
	}
	return out
}

// Diff returns the delta that turns one catalog into another. It ignores a sequence that differs only in its
// position. Elements that the two share cost next to nothing.
func Diff(from, to *metastore.MetaSnapshot) (d Delta, changed bool) {
	d = Delta{
		Tables:    diffList(relationOrder, from.Tables, to.Tables, sameJSON),
		Views:     diffList(relationOrder, from.Views, to.Views, sameJSON),
		Objects:   diffList(objectOrder, from.Objects, to.Objects, sameJSON),
		Sequences: diffList(sequenceOrder, from.Sequences, to.Sequences, sameDefinition),
		Schemas:   diffList(schemaOrder, from.Schemas, to.Schemas, sameJSON),
		Users:     diffList(userOrder, from.Users, to.Users, sameJSON),
		Nodes:     diffList(nodeOrder, from.Nodes, to.Nodes, sameJSON),
		Comments:  diffMap(from.Comments, to.Comments),
		Settings:  diffMap(from.Settings, to.Settings),
	}
	if from.Policy != to.Policy && !sameJSON(from.Policy.OrInitial(), to.Policy.OrInitial()) {
		d.Policy = to.Policy.OrInitial()
	}
	return d, !d.Empty()
}

func diffList[T any, K cmp.Ordered](order sorted.Order[T, K], from, to []T, same func(a, b T) bool) (d metastore.Difference[T, K]) {
	for i, j := range order.Changes(from, to) {
		if j < 0 {
			d.Dropped = append(d.Dropped, order.Key(from[i]))
		} else if i < 0 || !same(from[i], to[j]) {
			d.Changed = append(d.Changed, to[j])
		}
	}
	return d
}

func diffMap(from, to map[string]string) map[string]*string {
	if reflect.ValueOf(from).Pointer() == reflect.ValueOf(to).Pointer() || maps.Equal(from, to) {
		return nil
	}
	changes := map[string]*string{}
	for key := range from {
		if _, kept := to[key]; !kept {
			changes[key] = nil
		}
	}
	for key, value := range to {
		if was, ok := from[key]; !ok || was != value {
			changes[key] = &value
		}
	}
	return changes
}

// sameJSON compares what is stored of two values, so a replica that has loaded them decides like one that made them.
func sameJSON[T any](a, b T) bool {
	x, errA := json.Marshal(a)
	y, errB := json.Marshal(b)
	return errA == nil && errB == nil && bytes.Equal(x, y)
}

func sameDefinition(a, b *metastore.SequenceState) bool {
	moved := *a
	moved.Last, moved.Called, moved.Changes = b.Last, b.Called, b.Changes
	return moved == *b || sameJSON(&moved, b)
}
