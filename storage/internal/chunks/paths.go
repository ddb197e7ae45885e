package chunks

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/base/wire"
	"skein/internal/types/coltype"
	"skein/internal/types/docpath"
	"skein/storage/internal/cache"
	"skein/storage/internal/segment"
	"skein/storage/internal/shred"
)

// This file makes paths of jsonb columns look like columns of the table.

// pathColumn is a path, and its identity in the cache.
type pathColumn struct {
	docpath.Path
	part cache.Part
}

// firstPathID is above the id of any stored column.
const firstPathID = 1 << 27

// WithPaths returns a reader whose table has a further column for each path.
func (r *Reader) WithPaths(paths []docpath.Path) (*Reader, error) {
	if len(paths) == 0 {
		return r, nil
	}
	out, stored := *r, r.table.Columns
	out.table, out.paths = new(*r.table), make([]pathColumn, len(paths))
	out.table.Columns = slices.Grow(slices.Clip(stored), len(paths))
	for i, p := range paths {
		if inTable := p.Column >= 0 && p.Column < len(stored); !inTable || stored[p.Column].Type != coltype.JSONB || !p.As.Valid() {
			return nil, fmt.Errorf("column %d of table %s has no path of form %d", p.Column, r.table.QualifiedName(), p.As)
		}
		name := []byte{byte(p.Selected()), byte(p.As)}
		for _, key := range p.Keys {
			name = wire.AppendString(name, key)
		}
		sum := sha256.Sum256(name)
		out.paths[i] = pathColumn{p, cache.Part{binary.LittleEndian.Uint64(sum[:]), binary.LittleEndian.Uint64(sum[8:])}}
		column := catalog.Column{Name: stored[p.Column].Name, Type: p.Type(), Nullable: true, ID: firstPathID + i}
		out.table.Columns = append(out.table.Columns, column)
	}
	return &out, nil
}

// HasPaths reports whether WithPaths has added columns.
func (r *Reader) HasPaths() bool { return len(r.paths) > 0 }

func (r *Reader) firstPath() int { return len(r.table.Columns) - len(r.paths) }

// path returns nil for a stored column.
func (r *Reader) path(col int) *pathColumn {
	if col < r.firstPath() {
		return nil
	}
	return &r.paths[col-r.firstPath()]
}

// WithPathZones returns meta with the zone maps of the paths whose ordinals are wanted, as far as those are known without
// parsing. The result serves only to skip rows.
func (r *Reader) WithPathZones(id uint64, meta *segment.Meta, wanted func(col int) bool) (*segment.Meta, error) {
	var ids []int
	var columns []*segment.ColumnMeta
	for col := r.firstPath(); col < len(r.table.Columns); col++ {
		c := r.chunk(id, meta, col)
		if c.at < 0 || !c.stored().Format.HasBlocks() || meta.Rows < threshold.ShreddedRows.Int() || !wanted(col) {
			continue
		}
		v, err := r.cached(c.key(cache.Directory), func() (any, int64, error) {
			const zoneBytes = 24
			zones, err := c.zones()
			if zones == nil {
				return nil, entryBytes, err
			}
			return segment.PathColumn(c.path.Type(), meta.Rows, zones), int64(2*entryBytes + zoneBytes*len(zones)), nil
		})
		if err != nil {
			return nil, c.failed(err)
		}
		if v != nil {
			ids, columns = append(ids, r.table.ColumnID(col)), append(columns, v.(*segment.ColumnMeta))
		}
	}
	if ids == nil {
		return meta, nil
	}
	return meta.WithPaths(ids, columns), nil
}

// zones returns those of a path, or nil.
func (c storedChunk) zones() (zones []shred.Zone, _ error) {
	d, err := c.documents()
	if err != nil {
		return nil, err
	}
	if c.stored().Shredded {
		return d.plan.Zones(d)
	}
	if few, err := d.fewDistinct(); !few {
		return nil, err
	}
	whole, err := c.whole()
	for from := 0; from < c.meta.Rows && err == nil; from += columnar.BatchRows {
		zones = append(zones, segment.PathZone(whole.Range(from, min(from+columnar.BatchRows, c.meta.Rows))))
	}
	return zones, err
}
