package hll

// Compact is an immutable sketch that takes little memory if it has few values. A catalog may have thousands of small tables.
type Compact struct {
	dense  *Sketch
	sparse []uint32 // index<<8 | rank of the registers that are set
}

const maxSparse = registers / 8

// Compacted takes over a sketch.
func Compacted(s *Sketch) (c Compact) {
	for i, rank := range s {
		if rank == 0 {
			continue
		}
		if len(c.sparse) == maxSparse {
			return Compact{dense: s}
		}
		c.sparse = append(c.sparse, uint32(i)<<8|uint32(rank))
	}
	return c
}

// Sketch returns all registers. The caller must not modify them.
func (c Compact) Sketch() *Sketch {
	if c.dense != nil {
		return c.dense
	}
	s := &Sketch{}
	for _, r := range c.sparse {
		s[r>>8] = byte(r)
	}
	return s
}
