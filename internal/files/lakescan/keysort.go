package lakescan

import (
	"bytes"
	"context"
	"hash/maphash"
	"math/bits"
	"slices"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/sqlstate"
)

// keyedSchema is a packed key before the columns of rowSchema. The row of a delete file has the
// file's index in place of a member, and the position inDeleteFile.
var keyedSchema = arrow.NewSchema(append([]arrow.Field{{Name: "key", Type: catalog.Bytea}}, rowSchema.Fields()...), nil)

const inDeleteFile = -1

// keySort turns equality deletes that do not fit in memory into deleted positions. It sorts the
// keys of the delete files together with those of the data files, so skew costs no memory.
type keySort struct {
	*Scanner
	group  *deleteGroup
	sets   []*keySet
	filter bloomFilter // of the deleted keys
	sorted *sorter
}

func (s *Scanner) sortKeys(ctx context.Context, g *deleteGroup, sets []*keySet) (err error) {
	k := &keySort{Scanner: s, group: g, sets: sets}
	k.sorted, err = s.memory.newSorter(keyedSchema)
	if err != nil {
		return err
	}
	defer k.sorted.Close()
	deleted, err := s.memory.newSorter(rowSchema)
	if err != nil {
		return err
	}
	defer deleted.Close()
	if err := k.addKeys(ctx); err != nil {
		return err
	}
	if err := k.match(ctx, deleted); err != nil {
		return err
	}
	return s.memory.store(ctx, g, deleted)
}

// addKeys adds the delete files first. The sort keeps that order among equal keys.
func (k *keySort) addKeys(ctx context.Context) error {
	size, most := int64(0), min(k.memory.share/2, maxFilterBytes)
	for _, at := range k.group.deleteFiles() {
		size += min(max(k.Equalities[at].Size, 0), most)
	}
	size = min(size, most)
	account := k.memory.sorts.Budget.Account(memoryUser)
	mem.Charge(account, size)
	k.filter = bloomFilter{maphash.MakeSeed(), make([]atomic.Uint64, 1+size/8)}
	defer func() { k.filter.words = nil; account.Close() }()
	if err := k.readKeys(ctx, k.sets, func(file int32, keys *columnar.Vector) error {
		for row := range keys.Len {
			word, mask := k.filter.locate(keys.BytesAt(row))
			word.Or(mask)
		}
		rows := rowList{slices.Repeat([]int32{file}, keys.Len), slices.Repeat([]int64{inDeleteFile}, keys.Len)}
		return k.add(ctx, keys, &rows, nil)
	}); err != nil {
		return err
	}
	members := k.group.members
	return k.readAll(ctx, len(members), func(i int) int64 { return k.files[members[i].file].Size }, k.addDataFile)
}

func (k *keySort) add(ctx context.Context, keys *columnar.Vector, rows *rowList, sel []int32) error {
	return k.sorted.add(ctx, &columnar.Batch{Len: keys.Len, Sel: sel, Cols: append([]*columnar.Vector{keys}, rows.take().Cols...)})
}

// addDataFile adds the keys in the planned row groups of a member that may be deleted.
func (k *keySort) addDataFile(ctx context.Context, at int) error {
	m := k.group.members[at]
	file, err := k.File(m.file).open(ctx)
	if err != nil {
		return err
	}
	groups := upTo(len(file.starts) - 1)
	if !k.layouts[m.file].Whole {
		groups = groups[:0]
		for _, part := range k.files[m.file].Parts {
			groups = append(groups, part.Index)
		}
	}
	if !within(groups, len(file.starts)-1) {
		return sqlstate.New(sqlstate.ProtocolViolation, "the layout of %s does not match its row groups", file.url)
	}
	var columns []int
	packers := packersOf(m, k.sets, &columns)
	in, err := file.read(ctx, groups, columns, 1)
	if err != nil {
		return err
	}
	defer in.Close()
	counter, rows, sel := rowCounter{starts: file.starts, groups: groups}, rowList{}, []int32{}
	for {
		b, err := in.Next()
		if b == nil {
			return err
		}
		first := counter.advance(b.Len)
		for _, p := range packers {
			keys := p.keys(b)
			sel = sel[:0]
			for row := range b.Len {
				rows.add(int32(at), first+int64(row))
				if word, mask := k.filter.locate(keys.BytesAt(row)); word.Load()&mask == mask {
					sel = append(sel, int32(row))
				}
			}
			if err := k.add(ctx, keys, &rows, sel); err != nil {
				return err
			}
		}
	}
}

// match adds each row to deleted whose key is in a delete file that applies to it.
func (k *keySort) match(ctx context.Context, deleted *sorter) error {
	var key []byte
	var files []int32 // that have the key, in ascending order
	var rows rowList
	return k.sorted.each(ctx, func(b *columnar.Batch) error {
		positions := columnar.Values[int64](b.Cols[2])
		for row, at := range columnar.Values[int32](b.Cols[1])[:b.Len] {
			if next := b.Cols[0].BytesAt(row); !bytes.Equal(next, key) {
				key, files = append(key[:0], next...), files[:0]
			}
			if positions[row] != inDeleteFile {
				if k.group.members[at].applies.HasAny(files...) {
					rows.add(at, positions[row])
				}
			} else if i, known := slices.BinarySearch(files, at); !known {
				files = slices.Insert(files, i, at) // The files arrive nearly in order.
			}
		}
		return deleted.add(ctx, rows.take())
	})
}

const maxFilterBytes = 256 << 20

// bloomFilter has three bits of one word for each key.
type bloomFilter struct {
	seed  maphash.Seed
	words []atomic.Uint64
}

func (f *bloomFilter) locate(key []byte) (word *atomic.Uint64, mask uint64) {
	h := maphash.Bytes(f.seed, key)
	at, _ := bits.Mul64(h, uint64(len(f.words)))
	return &f.words[at], 1<<(h&63) | 1<<(h>>6&63) | 1<<(h>>12&63)
}
