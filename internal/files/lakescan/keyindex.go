package lakescan

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/files/lake"
)

// keyIndex has the keys of a group's equality delete files in memory. It is immutable.
type keyIndex struct {
	sets  []*keySet
	seed  hashing.Seed
	table hashing.Table
	// The key with the id i is in the delete files files[starts[i]:starts[i+1]], which ascend.
	starts, files []int32
}

// occurrence says that a delete file has a key.
type occurrence struct{ key, file int32 }

func (x *keyIndex) newEncoder() (*hashing.KeyEncoder, error) {
	return hashing.NewKeyEncoder([]int{0}, []arrow.DataType{catalog.Bytea}, x.seed)
}

func (s *Scanner) indexKeys(ctx context.Context, sets []*keySet) (*keyIndex, error) {
	x, account := &keyIndex{sets: sets, seed: hashing.NewSeed()}, s.memory.kept.Account(memoryUser)
	encoder, err := x.newEncoder()
	if err != nil {
		return nil, err
	}
	x.table = encoder.NewTable(account)
	var mu sync.Mutex
	var all []occurrence
	var ids, fresh []int32
	err = s.readKeys(ctx, sets, func(file int32, keys *columnar.Vector) (err error) {
		mu.Lock()
		defer mu.Unlock()
		encoder.Encode([]*columnar.Vector{keys}, nil, keys.Len)
		if err := cmp.Or(hashing.CheckKeyCount(len(all)+keys.Len), x.table.Reserve(encoder), s.memory.checkRoom()); err != nil {
			return err
		}
		if all, err = mem.Grow(account, all, keys.Len); err != nil {
			return err
		}
		ids = slices.Grow(ids[:0], keys.Len)[:keys.Len]
		fresh = x.table.Upsert(encoder, ids, fresh[:0])
		for _, id := range ids {
			all = append(all, occurrence{id, file})
		}
		return nil
	})
	if err == nil {
		err = x.listFiles(all, account)
	}
	if err != nil {
		account.Close()
		return nil, err
	}
	mem.Free(account, all)
	return x, nil
}

// listFiles sets starts and files by a counting sort.
func (x *keyIndex) listFiles(all []occurrence, account *mem.Account) error {
	keys := x.table.Len()
	if err := cmp.Or(mem.Extend(account, &x.starts, keys+1), mem.Extend(account, &x.files, len(all))); err != nil {
		return err
	}
	for _, o := range all {
		x.starts[o.key]++
	}
	for i := range keys {
		x.starts[i+1] += x.starts[i]
	}
	if err := mem.InChunks(account, all, func(_ int, some []occurrence) {
		for _, o := range some {
			x.starts[o.key]--
			x.files[x.starts[o.key]] = o.file
		}
	}); err != nil {
		return err
	}
	return mem.InChunks(account, x.starts[:keys], func(from int, some []int32) {
		for i := range some {
			slices.Sort(x.filesOf(int32(from + i)))
		}
	})
}

func (x *keyIndex) filesOf(key int32) []int32 { return x.files[x.starts[key]:x.starts[key+1]] }

// probe tests the rows of one data file against a keyIndex.
type probe struct {
	index   *keyIndex
	applies lake.Runs
	packers []*packer
	encoder *hashing.KeyEncoder
	ids     []int32
}

// newProbe returns nil unless the member's loaded group has keys in memory. It adds the columns that the probe needs.
func newProbe(m *member, columns *[]int) (*probe, error) {
	if m.group == nil || m.group.keys == nil || m.group.keys.table.Len() == 0 {
		return nil, nil
	}
	x := m.group.keys
	encoder, err := x.newEncoder()
	return &probe{index: x, applies: m.applies, packers: packersOf(m, x.sets, columns), encoder: encoder}, err
}

// filter removes the deleted rows from sel.
func (p *probe) filter(b *columnar.Batch, sel []int32) []int32 {
	p.ids = slices.Grow(p.ids[:0], b.Len)[:b.Len]
	for _, k := range p.packers {
		p.encoder.LookUp(p.index.table, []*columnar.Vector{k.keys(b)}, nil, b.Len, p.ids)
		sel = slices.DeleteFunc(sel, func(row int32) bool {
			return p.ids[row] >= 0 && p.applies.HasAny(p.index.filesOf(p.ids[row])...)
		})
	}
	return sel
}
