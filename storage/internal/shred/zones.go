package shred

import (
	"bytes"
	"fmt"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/wire"
	"skein/internal/types/docpath"
)

// The bounds of a field have two results of a BoundsFunc for each block in field.blocks, each behind its length.

const boundedKinds = docpath.Boolean | docpath.Integer | docpath.Decimal | docpath.String

// BoundsFunc returns the least and the greatest of some values as keys (catalog.AppendKey). It may cut those of strings.
type BoundsFunc func(*columnar.Vector) (least, most []byte)

func appendBounds(dst []byte, values *columnar.Vector, rows []int32, bounds BoundsFunc) []byte {
	from := 0
	for _, rows := range byBlock(rows) {
		least, most := bounds(values.Slice(from, from+len(rows)))
		dst, from = wire.AppendBytes(wire.AppendBytes(dst, least), most), from+len(rows)
	}
	return dst
}

// Zone describes the column of a path in one block of rows.
type Zone struct {
	Nulls       int
	Least, Most []byte // nil if the block has no value, and in all blocks if the bounds are not known
}

// Zones returns the zone of each block. It returns nil if only a search of the documents would tell.
func (p *Plan) Zones(store Store) ([]Zone, error) {
	bounded := true
	for _, s := range p.steps {
		if s.searches() {
			return nil, nil
		}
		keepsOrder := p.storesForm(s.field) || p.path.As == docpath.AsDouble
		bounded = bounded && s.field.bounds != none && keepsOrder
	}
	zones := make([]Zone, (p.header.rows+blockRows-1)/blockRows)
	for b := range zones {
		zones[b].Nulls = rowsIn(b, p.header.rows)
	}
	for _, s := range p.steps {
		if s.member || s.op == closeObject {
			continue
		}
		err := countValues(zones, s.field, store)
		if err == nil && bounded {
			err = p.extendBounds(zones, s.field, store)
		}
		if err != nil {
			return nil, fmt.Errorf("the zone maps of a path: %w", err)
		}
	}
	return zones, nil
}

func countValues(zones []Zone, f *field, store Store) error {
	if f.presence == none {
		clear(zones)
		return nil
	}
	presence, err := store.Bytes(f.presence)
	for b := 0; b < len(zones) && err == nil; b++ {
		var from, to int
		if f.occursIn(b) {
			from, to, _, err = findBlock(f, presence, b)
		}
		zones[b].Nulls -= to - from
	}
	return err
}

func (p *Plan) extendBounds(zones []Zone, f *field, store Store) error {
	src, err := store.Bytes(f.bounds)
	if err != nil {
		return err
	}
	r := wire.NewReader(src)
	for b := range zones {
		if !f.occursIn(b) {
			continue
		}
		z, least, most := &zones[b], r.Bytes(), r.Bytes()
		if !p.storesForm(f) {
			least, most = doubleKey(least), doubleKey(most)
		}
		if len(least) == 0 || len(most) == 0 {
			r.Fail()
		}
		if z.Least == nil || bytes.Compare(least, z.Least) < 0 {
			z.Least = least
		}
		if bytes.Compare(most, z.Most) > 0 {
			z.Most = most
		}
	}
	return r.Done()
}

// doubleKey converts the key of a bigint. It returns nil for a malformed one.
func doubleKey(key []byte) []byte {
	n, ok := catalog.KeyValue(catalog.BigInt, key).(int64)
	if !ok {
		return nil
	}
	key, _ = catalog.AppendKeyValue(nil, catalog.Double, float64(n)) // It takes any float64.
	return key
}
