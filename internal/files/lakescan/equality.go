package lakescan

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/files/lake"
	"skein/internal/types/datum"
	"skein/sqlstate"
)

// key locates the fields of an equality delete. Each path has the position of a column, and
// then those of the fields of nested structs.
type key [][]int

// keyOf finds the fields of an equality delete, in the order of their ids.
func (h *header) keyOf(d lake.Equality) (k key, _ error) {
	for _, id := range slices.Sorted(slices.Values(d.IDs)) {
		f, path := find(h.Fields, id)
		if f == nil || f.Kind != lake.Leaf {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "the equality delete file %s compares field %d, which is no primitive field of the table", d.URL, id)
		}
		k = append(k, path)
	}
	if k == nil {
		return nil, sqlstate.New(sqlstate.DataCorrupted, "the equality delete file %s compares no field", d.URL)
	}
	return k, nil
}

// among returns the key for batches of some columns, to which it adds those that it needs.
func (k key) among(columns *[]int) (out key) {
	for _, path := range k {
		if !slices.Contains(*columns, path[0]) {
			*columns = append(*columns, path[0])
		}
		out = append(out, append([]int{slices.Index(*columns, path[0])}, path[1:]...))
	}
	return out
}

// pack appends the key of a row. A field of a NULL struct is NULL.
func (k key) pack(dst []byte, b *columnar.Batch, row int) []byte {
	for _, path := range k {
		v := b.Cols[path[0]]
		for _, at := range path[1:] {
			if !v.IsNull(row) {
				v = v.Children[at]
			}
		}
		dst = datum.Pack(dst, v, row)
	}
	return dst
}

// keySet is the equality delete files of a group that compare the same fields.
type keySet struct {
	key
	prefix []byte  // sets its keys apart from those of the other sets
	files  []int32 // in ascending order
}

// packer turns the keys of a set into byte strings.
type packer struct {
	key
	prefix []byte
	out    columnar.Vector
}

// newPacker adds the columns that the packer needs.
func (set *keySet) newPacker(columns *[]int) *packer {
	return &packer{key: set.among(columns), prefix: set.prefix}
}

// packersOf returns a packer for each set that applies to a data file.
func packersOf(m *member, sets []*keySet, columns *[]int) (all []*packer) {
	for _, set := range sets {
		if m.applies.HasAny(set.files...) {
			all = append(all, set.newPacker(columns))
		}
	}
	return all
}

// keys returns the key of each row. They are valid until the next call.
func (p *packer) keys(b *columnar.Batch) *columnar.Vector {
	data, offsets := p.out.Data[:0], append(p.out.Offsets[:0], 0)
	for row := range b.Len {
		data = p.pack(append(data, p.prefix...), b, row)
		offsets = append(offsets, int32(len(data)))
	}
	p.out = columnar.Vector{Type: catalog.Bytea, Len: b.Len, Data: data, Offsets: offsets}
	return &p.out
}

// loadEqualities gives a group an index of its keys, or its members their deleted positions.
func (s *Scanner) loadEqualities(ctx context.Context, g *deleteGroup) (err error) {
	var sets []*keySet
	byFields := map[string]*keySet{}
	for _, at := range g.deleteFiles() {
		k, err := s.keyOf(s.Equalities[at])
		if err != nil {
			return err
		}
		name := fmt.Sprint(k)
		if byFields[name] == nil {
			byFields[name] = &keySet{key: k, prefix: binary.AppendUvarint(nil, uint64(len(sets)))}
			sets = append(sets, byFields[name])
		}
		byFields[name].files = append(byFields[name].files, at)
	}
	g.keys, err = s.indexKeys(ctx, sets)
	if s.memory.spillsAfter(err) {
		return s.memory.keySorts.Do(ctx, func(ctx context.Context) error { return s.sortKeys(ctx, g, sets) })
	}
	return err
}

// readKeys calls visit concurrently with the keys in the delete files of some sets.
func (s *Scanner) readKeys(ctx context.Context, sets []*keySet, visit func(file int32, keys *columnar.Vector) error) error {
	for _, set := range sets {
		size := func(i int) int64 { return s.Equalities[set.files[i]].Size }
		if err := s.readAll(ctx, len(set.files), size, func(ctx context.Context, i int) error {
			file, err := s.openEquality(ctx, set.files[i], set.key)
			if err != nil {
				return err
			}
			var columns []int
			p := set.newPacker(&columns)
			return file.each(ctx, columns, func(b *columnar.Batch) error { return visit(set.files[i], p.keys(b)) })
		}); err != nil {
			return err
		}
	}
	return nil
}

func (s *Scanner) openEquality(ctx context.Context, at int32, k key) (*parquetFile, error) {
	file, err := openParquet(ctx, s.store, s.Equalities[at].File, s.Fields, s.ByID, nil)
	if err != nil {
		return nil, err
	}
	for _, path := range k {
		matches, fields := file.columns, s.Fields
		for _, i := range path {
			if matches[i].at < 0 {
				return nil, sqlstate.New(sqlstate.DataCorrupted, "the equality delete file %s lacks its field %q", file.url, fields[i].Name)
			}
			matches, fields = matches[i].parts, fields[i].Children
		}
	}
	return file, nil
}
