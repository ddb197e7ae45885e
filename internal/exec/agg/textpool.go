package agg

import (
	"bytes"
	"cmp"
	"encoding/binary"

	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// textPool holds the strings of a quantileSet, whose lists have their addresses. Each string is copied once, to a
// slab that never moves.
type textPool struct {
	acct    *mem.Account
	slabs   [][]byte // each string follows its length
	room    int      // in all slabs
	longest int      // of all strings
	prefix  []byte   // of all strings; part of the first one
	byCode  []int64  // 1 + the address of each entry of a batch's dictionary, once it has one

	addresses []int64 // of one group
	positions []int32 // in addresses
	selector  *textSelector
}

func newTextPool(acct *mem.Account) *textPool {
	p := &textPool{acct: acct}
	p.selector = newTextSelector(func(i int32) []byte { return p.at(p.addresses[i]) }, false, acct)
	return p
}

func (p *textPool) free() {
	for _, slab := range p.slabs {
		mem.Free(p.acct, slab)
	}
	p.slabs, p.room, p.longest, p.prefix = nil, 0, 0, nil
	p.addresses, p.positions = mem.Free(p.acct, p.addresses), mem.Free(p.acct, p.positions)
	p.selector.free()
}

func (p *textPool) at(address int64) []byte {
	stored := p.slabs[address>>32][uint32(address):]
	return stored[4:][:binary.LittleEndian.Uint32(stored)]
}

// addAll stores some rows of a vector, and writes their addresses. Rows with the same entry of a small dictionary share one.
func (p *textPool) addAll(addresses []int64, v *columnar.Vector, rows []int32) (err error) {
	text, coded := vec.TextOf(v), v.Dict != nil && v.Dict.Len <= columnar.BatchRows
	if coded {
		p.byCode = vec.Resize(p.byCode, v.Dict.Len)
		clear(p.byCode)
	}
	for i, row := range rows {
		if coded && p.byCode[v.Codes[row]] > 0 {
			addresses[i] = p.byCode[v.Codes[row]] - 1
		} else {
			addresses[i], err = p.add(text.At(int(row)))
			if err != nil {
				return err
			} else if coded {
				p.byCode[v.Codes[row]] = addresses[i] + 1
			}
		}
	}
	return nil
}

func (p *textPool) add(text []byte) (address int64, err error) {
	last := len(p.slabs) - 1
	if last < 0 || 4+len(text) > cap(p.slabs[last])-len(p.slabs[last]) {
		slab, err := uncleared[byte](p.acct, max(8*nextSlab(p.room/8), 4+len(text)))
		if err != nil {
			return 0, err
		}
		p.slabs, p.room, last = append(p.slabs, slab), p.room+cap(slab), last+1
	}
	address = int64(last)<<32 | int64(len(p.slabs[last]))
	p.slabs[last] = append(binary.LittleEndian.AppendUint32(p.slabs[last], uint32(len(text))), text...)
	p.longest = max(p.longest, len(text))
	if address == 0 {
		p.prefix = p.at(0)
	} else if !bytes.HasPrefix(text, p.prefix) {
		p.prefix = p.prefix[:vec.CommonPrefix(text, p.prefix)]
	}
	return address, nil
}

// start turns to the list of a group.
func (p *textPool) start(lists *valueLists, group int) error {
	if err := cmp.Or(lists.gather(group, &p.addresses), resize(p.acct, &p.positions, lists.len(group))); err != nil {
		return err
	}
	p.selector.skip = len(p.prefix)
	return p.selector.Load(vec.AppendRange(p.positions[:0], 0, len(p.addresses)), 0)
}

// nth returns the string of a rank, from 0.
func (p *textPool) nth(rank int) ([]byte, error) {
	text := p.at(p.addresses[p.selector.Nth(rank)])
	return text, p.selector.err
}
