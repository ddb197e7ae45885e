package plancodec

import (
	"encoding/json"
	"slices"

	"skein/catalog"
	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
	"skein/sqlstate"
)

// draft encodes a table definition that differs from the meta group's current one: an uncommitted or a historical
// definition.
type draft struct {
	catalog.Table
	// Timestamp is Table.AsOf. Only a scan has it.
	Timestamp uint64 `json:"as_of,omitempty"`
}

// EncodeDraft returns the definition of a table that is a draft, and otherwise nil.
func EncodeDraft(t *catalog.Table) ([]byte, error) {
	if !t.Draft {
		return nil, nil
	}
	d := &draft{*t, t.AsOf}
	d.Tablets, d.ACL = nil, nil
	return json.Marshal(d)
}

// DecodeDraft applies the result of EncodeDraft to the stored table's definition, for a write.
func DecodeDraft(encoded []byte, stored *catalog.Table) (*catalog.Table, error) {
	d, err := unmarshalDraft(encoded, stored)
	if err != nil {
		return nil, err
	}
	if d.past() {
		return nil, wire.Malformed("cannot write to a historical version of table %s", stored.QualifiedName())
	}
	return d.over(stored)
}

// decodeScanned returns the table definition for a scan. A schema change never makes a historical definition stale.
func decodeScanned(p *pb.TabletScan, stored *catalog.Table) (*catalog.Table, error) {
	d, err := unmarshalDraft(p.GetDraft(), stored)
	if err != nil {
		return nil, err
	}
	if v := p.GetTableVersion(); v != stored.Version && !d.past() {
		return nil, wire.WithReason(wire.StaleMetadata, sqlstate.New(sqlstate.SerializationFailure,
			"the plan is for version %d of table %s, which is at version %d here", v, stored.QualifiedName(), stored.Version).
			WithHint("Run the statement again."))
	}
	if after := p.GetChangesAfter(); after != 0 {
		if !d.past() || after > d.Timestamp {
			return nil, wire.Malformed("the changes of table %s do not end after their start", stored.QualifiedName())
		}
		d.ChangesAfter = after
	}
	return d.over(stored)
}

// unmarshalDraft returns nil for no bytes.
func unmarshalDraft(encoded []byte, stored *catalog.Table) (*draft, error) {
	if len(encoded) == 0 {
		return nil, nil
	}
	d := &draft{}
	if err := json.Unmarshal(encoded, d); err != nil {
		return nil, wire.Malformed("definition of table %s: %v", stored.QualifiedName(), err)
	}
	return d, nil
}

func (d *draft) past() bool { return d != nil && d.Timestamp != 0 }

// over applies a draft, which may be nil, to the stored table's definition.
func (d *draft) over(stored *catalog.Table) (*catalog.Table, error) {
	if d == nil {
		return stored, nil
	}
	lacks := func(at int) bool { return d.ColumnByID(stored.ColumnID(at)) < 0 }
	if d.ID != stored.ID || d.Version != stored.Version && !d.past() || slices.ContainsFunc(slices.Concat(stored.PrimaryKey, stored.Partitioning.Columns), lacks) {
		return nil, wire.Malformed("the definition does not fit table %s", stored.QualifiedName())
	}
	d.Draft, d.AsOf, d.PrimaryKey = true, d.Timestamp, d.SameColumns(stored, stored.PrimaryKey)
	// The SQL of a computed index fits only the column names of its own definition.
	computed := slices.DeleteFunc(d.Indexes, func(x catalog.Index) bool { return d.past() || !x.Computed() })
	// Only stored indexes have pages. Historical rows may predate all of those indexes.
	d.Indexes = slices.DeleteFunc(slices.Clone(stored.Indexes), func(x catalog.Index) bool {
		return d.past() || x.Computed() || slices.ContainsFunc(x.Columns, func(id int) bool { return d.ColumnByID(id) < 0 })
	})
	d.Indexes = append(d.Indexes, computed...)
	return d.Over(stored), nil
}
