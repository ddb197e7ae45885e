package catalog

import (
	"bytes"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
)

// TabletBounds has the least and the greatest values of some columns of a tablet. Unlike statistics, bounds are a
// guarantee: the tablet's log refuses other values until the bounds are lifted. A published TabletBounds is immutable.
// It needs the gate compat.TabletBounds.
type TabletBounds struct {
	Tablet TabletID `json:"tablet"`
	// Number counts the bounds that the tablet has had.
	Number uint64 `json:"number"`
	// From is the first timestamp at which the bounds hold. An earlier read may see rows that have been deleted since.
	From uint64 `json:"from,omitempty"`
	// Columns is empty once the bounds are lifted.
	Columns []ColumnBounds `json:"columns,omitempty"`
}

// ColumnBounds bounds the values of a column, apart from NULL.
type ColumnBounds struct {
	Column int `json:"column"` // its id
	// Min and Max are encoded keys, and inclusive. Those of long texts are cut, and lie outside the values.
	Min []byte `json:"min"`
	Max []byte `json:"max"`
	// Fixed says that all keys have one length. Keys of another length belong to a wider type that the column has got since.
	Fixed bool `json:"fixed,omitempty"`
}

// InForce reports whether there are bounds, and they have not been lifted. b may be nil.
func (b *TabletBounds) InForce() bool { return b != nil && len(b.Columns) > 0 }

// Column returns the bounds of the column with an id, or nil.
func (b *TabletBounds) Column(id int) *ColumnBounds {
	for i := range b.Columns {
		if b.Columns[i].Column == id {
			return &b.Columns[i]
		}
	}
	return nil
}

// Equal reports whether two bounds have the same content. Either may be nil.
func (b *TabletBounds) Equal(other *TabletBounds) bool {
	if b == other || b == nil || other == nil {
		return b == other
	}
	sameHead := b.Tablet == other.Tablet && b.Number == other.Number && b.From == other.From
	return sameHead && slices.EqualFunc(b.Columns, other.Columns, ColumnBounds.Equal)
}

// Equal reports whether two bounds have the same column and keys.
func (c ColumnBounds) Equal(other ColumnBounds) bool {
	return c.Column == other.Column && c.Fixed == other.Fixed && bytes.Equal(c.Min, other.Min) && bytes.Equal(c.Max, other.Max)
}

// Comparable reports whether a key is encoded like the bounds.
func (c *ColumnBounds) Comparable(key []byte) bool { return !c.Fixed || len(key) == len(c.Min) }

// For returns the bounds as keys of a type. They differ from c if a decimal has been widened to more than 18 digits.
func (c *ColumnBounds) For(dt arrow.DataType) *ColumnBounds {
	if len(c.Min) != shortDecimalKeyBytes || PhysicalType(dt).ID() != arrow.DECIMAL128 {
		return c
	}
	return &ColumnBounds{Column: c.Column, Min: LongDecimalKey(c.Min), Max: LongDecimalKey(c.Max), Fixed: c.Fixed}
}

// The sizes of the keys of decimals with up to 18 digits, and with more.
const shortDecimalKeyBytes, longDecimalKeyBytes = 9, 17

// LongDecimalKey returns the key that a decimal has in a column of more than 18 digits, with the same scale.
func LongDecimalKey(key []byte) []byte {
	if len(key) != shortDecimalKeyBytes {
		return key
	}
	value := keyInt(key[1:])
	return appendKeyInt128(append(make([]byte, 0, longDecimalKeyBytes), key[0]), value>>63, uint64(value))
}

// Overlaps reports whether two bounds of one column may have a value in common.
func (c *ColumnBounds) Overlaps(other *ColumnBounds) bool {
	return !c.Comparable(other.Min) || bytes.Compare(c.Min, other.Max) <= 0 && bytes.Compare(other.Min, c.Max) <= 0
}

// Encloses reports whether the keys from least to most certainly lie within the bounds. An empty key is unknown.
func (c *ColumnBounds) Encloses(least, most []byte) bool {
	if c.Fixed && len(c.Min) != len(least) && max(len(c.Min), len(least)) == longDecimalKeyBytes { // One side precedes a widening.
		c = &ColumnBounds{Min: LongDecimalKey(c.Min), Max: LongDecimalKey(c.Max), Fixed: true}
		least, most = LongDecimalKey(least), LongDecimalKey(most)
	}
	known := len(least) > 0 && len(most) > 0 && c.Comparable(least) && c.Comparable(most)
	return known && bytes.Compare(c.Min, least) <= 0 && bytes.Compare(most, c.Max) <= 0
}
