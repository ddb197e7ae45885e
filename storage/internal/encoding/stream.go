package encoding

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
)

// Stream decodes one verified chunk a block at a time, in memory that it reuses. The zero value is ready.
type Stream struct {
	directory *Directory
	blocks    blockFunc
	block     columnar.Vector
}

// From returns the rows from one on to the end of its block. They are valid until the next call.
func (s *Stream) From(dt arrow.DataType, rows int, chunk []byte, row int) (v *columnar.Vector, err error) {
	if len(chunk) == 0 || encoding(chunk[0]) != encBlocks {
		if v, err = Decode(dt, rows, chunk); err != nil {
			return nil, err
		}
		return v.Slice(row, rows), nil
	}
	if s.directory == nil {
		s.directory, s.blocks, err = openWhole(dt, rows, chunk)
		if err != nil {
			return nil, err
		}
	}
	d, v := s.directory, &s.block
	*v = columnar.Vector{Type: dt, Len: d.rowsIn(row >> d.shift), Data: v.Data, Offsets: v.Offsets, Codes: v.Codes}
	src, err := s.blocks(row >> d.shift)
	if err == nil {
		err = decodeBlock(v, src, d.shared)
	}
	if err != nil {
		return nil, err
	}
	return v.Slice(row%d.BlockRows(), v.Len), nil
}
