package iceberg

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/files/lake"
)

// history implements lake.Table.History.
func (t *timeline) history(list string) (*lake.History, error) {
	if err := lake.CheckHistory(t.table.name, max(len(t.table.Snapshots), len(t.Log), len(t.Refs))); err != nil {
		return nil, err
	}
	switch list {
	case "refs":
		return t.listRefs(), nil
	case "history":
		return t.listLog(), nil
	}
	return t.listSnapshots(), nil
}

// listSnapshots begins with DuckDB's columns.
func (t *timeline) listSnapshots() *lake.History {
	h := &lake.History{Columns: []catalog.Column{
		{Name: "sequence_number", Type: catalog.BigInt}, {Name: "snapshot_id", Type: catalog.BigInt},
		{Name: "timestamp_ms", Type: catalog.TimestampTZ}, {Name: "manifest_list", Type: catalog.Text},
		{Name: "operation", Type: catalog.Text}, {Name: "parent_id", Type: catalog.BigInt},
		{Name: "is_current", Type: catalog.Boolean}, {Name: "summary", Type: catalog.JSON},
	}}
	current := t.find(t.table.CurrentSnapshot)
	for _, s := range slices.SortedFunc(maps.Values(t.byID), func(a, b *snapshot) int {
		return cmp.Or(cmp.Compare(a.Sequence, b.Sequence), cmp.Compare(a.Timestamp, b.Timestamp), cmp.Compare(a.ID, b.ID))
	}) {
		var list, operation, parent, summary any
		if s.ManifestList != "" {
			list = s.ManifestList
		}
		if s.Parent != nil {
			parent = *s.Parent
		}
		if s.Summary != nil {
			text, _ := json.Marshal(s.Summary) // Strings cannot fail.
			operation, summary = s.Summary["operation"], string(text)
		}
		h.Rows = append(h.Rows, []any{s.Sequence, s.ID, s.Timestamp * 1000, list, operation, parent, s == current, summary})
	}
	return h
}

func (t *timeline) listRefs() *lake.History {
	h := &lake.History{Columns: []catalog.Column{
		{Name: "name", Type: catalog.Text}, {Name: "type", Type: catalog.Text}, {Name: "snapshot_id", Type: catalog.BigInt},
	}}
	for _, name := range slices.Sorted(maps.Keys(t.Refs)) {
		h.Rows = append(h.Rows, []any{name, t.Refs[name].Type, t.Refs[name].ID})
	}
	return h
}

func (t *timeline) listLog() *lake.History {
	h := &lake.History{Columns: []catalog.Column{
		{Name: "made_current_at", Type: catalog.TimestampTZ}, {Name: "snapshot_id", Type: catalog.BigInt},
		{Name: "parent_id", Type: catalog.BigInt}, {Name: "is_current_ancestor", Type: catalog.Boolean},
	}}
	ancestors := map[int64]bool{}
	for s := t.find(t.table.CurrentSnapshot); s != nil && !ancestors[s.ID]; s = t.find(s.Parent) {
		ancestors[s.ID] = true
	}
	for _, e := range t.Log {
		var parent any
		if s := t.byID[e.ID]; s != nil && s.Parent != nil {
			parent = *s.Parent
		}
		h.Rows = append(h.Rows, []any{e.Timestamp * 1000, e.ID, parent, ancestors[e.ID]})
	}
	return h
}
