package tableset

import (
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"fmt"

	"skein/catalog"
	"skein/internal/metastore"
)

// Load restores a record, and reports whether a Set has written it.
func (s *Set) Load(kind byte, number uint64, value []byte) (known bool, err error) {
	switch {
	case IsRelation(kind):
		var r *Record
		if r, err = Decode(number, value); err == nil {
			s.Restore(r)
		}
	case kind == recordSuccessor:
		x := &metastore.Successor{}
		if err = json.Unmarshal(value, x); err == nil {
			s.successors.Put(x.Tablet, x)
		}
	case kind == recordBounds:
		b := &catalog.TabletBounds{}
		if err = json.Unmarshal(value, b); err == nil {
			s.bounds.Put(b.Tablet, b)
		}
	default:
		return false, nil
	}
	return true, err
}

// IsRelation reports whether Decode reads the records of a kind.
func IsRelation(kind byte) bool { return kind == recordTable || kind == recordView }

// Restore adds a result of Decode.
func (s *Set) Restore(r *Record) { s.index(r) }

// storedRecord reads a Record in one pass. Column.UnmarshalJSON would scan each column three times, which would take most of
// the time of a start.
type storedRecord struct {
	Record
	Table *struct {
		catalog.Table
		Columns []storedColumn `json:"columns"`
	} `json:"table"`
}

// columnFields is a Column without its methods. Its names match those in JSON, apart from case and underscores.
type columnFields catalog.Column

// storedColumn spells out the frequent names, because an exact match is faster.
type storedColumn struct {
	Others   *columnFields `json:",embed"`
	Name     string        `json:"name"`
	Type     string        `json:"type"`
	Nullable bool          `json:"nullable"`
	ID       int           `json:"id"`
}

var decodeOptions = jsonv2.JoinOptions(jsonv2.MatchCaseInsensitiveNames(true), jsonv2.RejectUnknownMembers(true), json.FormatDurationAsNano(true))

// Decode reads the record of a relation. It is safe for concurrent use.
func Decode(number uint64, value []byte) (*Record, error) {
	var stored storedRecord
	if err := jsonv2.Unmarshal(value, &stored, decodeOptions); err != nil {
		return nil, err
	}
	if stored.Table == nil || uint64(stored.Table.ID) != number {
		return nil, fmt.Errorf("record does not hold table %d", number)
	}
	r := new(stored.Record)
	r.Table = new(stored.Table.Table)
	r.Table.Columns = make([]catalog.Column, len(stored.Table.Columns))
	for i, from := range stored.Table.Columns {
		dt, err := catalog.ParseTypeDefinition(from.Type)
		if err != nil {
			return nil, fmt.Errorf("column %q: %w", from.Name, err)
		}
		c := &r.Table.Columns[i]
		if from.Others != nil {
			*c = catalog.Column(*from.Others)
		}
		c.Name, c.Type, c.Nullable, c.ID = from.Name, dt, from.Nullable, from.ID
	}
	r.estimate(len(value))
	return r, nil
}
