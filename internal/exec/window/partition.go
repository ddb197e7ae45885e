package window

import "skein/internal/exec/mem"

// partition is a cursor over the complete partitions in a windowOp's store. Functions
// process all those rows together, so that a small partition costs little.
type partition struct {
	w      *windowOp
	lo, hi int     // the rows of the current partition
	peers  []int32 // first rows of the groups of peers, then hi; made on demand
	group  []int32 // by row - lo: its group of peers
	keys   rangeKeys
}

func (p *partition) rows() int { return p.hi - p.lo }

// seek moves forward to the partition of a row.
func (p *partition) seek(row int) {
	if row >= p.hi {
		p.advance(row)
	}
}

func (p *partition) advance(row int) {
	bounds := p.w.bounds[:p.w.ready]
	for row >= p.hi {
		for p.lo, p.hi = p.hi, p.hi+1; p.hi < len(bounds) && bounds[p.hi] != newPartition; {
			p.hi++
		}
	}
	p.peers, p.group, p.keys.keys = p.peers[:0], p.group[:0], p.keys.keys[:0]
}

// free releases the lazily built arrays.
func (p *partition) free() {
	p.group, p.peers, p.keys.keys = mem.Free(p.w.acct, p.group), mem.Free(p.w.acct, p.peers), mem.Free(p.w.acct, p.keys.keys)
}

// groups finds the groups of peers.
func (p *partition) groups() error {
	if len(p.peers) > 0 {
		return nil
	}
	groups := 1
	for row := p.lo + 1; row < p.hi; row++ {
		if p.w.bounds[row] != sameGroup {
			groups++
		}
	}
	var err error
	p.group, err = mem.Grow(p.w.acct, p.group, p.rows())
	if err != nil {
		return err
	}
	p.peers, err = mem.Grow(p.w.acct, p.peers, groups+1)
	if err != nil {
		return err
	}
	p.group = p.group[:p.rows()]
	for row := p.lo; row < p.hi; row++ {
		if row == p.lo || p.w.bounds[row] != sameGroup {
			p.peers = append(p.peers, int32(row))
		}
		p.group[row-p.lo] = int32(len(p.peers) - 1)
	}
	p.peers = append(p.peers, int32(p.hi))
	return nil
}

// peersOf returns the half-open range of a row's peers.
func (p *partition) peersOf(row int) (int, int, error) {
	if err := p.groups(); err != nil {
		return 0, 0, err
	}
	g := p.group[row-p.lo]
	return int(p.peers[g]), int(p.peers[g+1]), nil
}
