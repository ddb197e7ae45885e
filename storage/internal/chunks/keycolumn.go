package chunks

import (
	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/encoding"
)

// keyColumn reads single values of one key column.
type keyColumn struct {
	storedChunk
	view   encoding.KeyView
	frames *frameWindow // for a chunk without a directory that the view cannot read

	// These fields are for a chunk with a directory.
	layout  *layout
	bytes   *encoding.Buffer // of the chunk; only the blocks that are searched are touched
	block   int              // the current one
	src     []byte           // of that block, if the view cannot read it
	probes  int              // of that block
	decoded *encoding.Column // that block, once it is searched
	window  *encoding.Window
}

// open calls use while the column can be read.
func (c *keyColumn) open(use func() error) (err error) {
	m := c.stored()
	if c.hasDirectory() {
		c.layout, err = c.directory()
		if err != nil {
			return err
		}
		return c.inPlace(0, int(m.Chunk.Size), func(chunk *encoding.Buffer) error {
			c.bytes, c.block = chunk, -1
			return use()
		})
	}
	return c.r.withBytes(c.id, c.meta, m.Chunk, &m.Verified, func(chunk *encoding.Buffer) error {
		dt := c.storedType()
		ok, err := c.view.Reset(dt, c.meta.Rows, chunk, func(start, entries int) (*columnar.Vector, error) {
			return c.r.dictionary(c.key(0), dt, chunk, start, entries)
		})
		if err != nil {
			return err
		}
		if !ok {
			c.frames = &frameWindow{reader: c.r.For(c.meta), segment: c.id, meta: c.meta, column: c.col}
		}
		return use()
	})
}

// appendKey appends the key encoding of a row's value.
func (c *keyColumn) appendKey(dst []byte, row int) ([]byte, error) {
	switch {
	case c.layout != nil:
		dst, err := c.appendFromBlock(dst, row/c.layout.blockRows, row%c.layout.blockRows)
		return dst, c.failed(err)
	case c.frames != nil:
		dst = c.frames.appendKey(dst, row)
		return dst, c.frames.err
	}
	return c.view.AppendKey(dst, row)
}

func (c *keyColumn) appendFromBlock(dst []byte, block, row int) (_ []byte, err error) {
	if block != c.block {
		if err := c.moveTo(block); err != nil {
			return nil, err
		}
	}
	if c.src == nil {
		return c.view.AppendKey(dst, row)
	}
	c.probes++
	if c.decoded == nil && c.probes <= probesInPlace {
		v, err := c.rangeOfBlock(c.layout, block, c.src, row, row+1)
		if err != nil {
			return nil, err
		}
		return catalog.AppendKey(dst, []*columnar.Vector{v}, 0), nil
	}
	if c.decoded == nil {
		c.decoded, err = c.decodedBlock(c.layout, block, c.src)
		if err != nil {
			return nil, err
		}
	}
	if c.window == nil {
		c.window = new(encoding.Window)
	}
	c.window.Move(c.decoded, row, row+1)
	c.window.Fill(nil)
	return catalog.AppendKey(dst, []*columnar.Vector{&c.window.Vector}, 0), nil
}

// probesInPlace is how many values of a block are decoded one by one. A search needs more, and gets the block from the cache.
const probesInPlace = 2

func (c *keyColumn) moveTo(block int) (err error) {
	c.block, c.probes, c.decoded = -1, 0, nil
	c.src, err = c.layout.verifiedOnce(block, c.bytes, c.layout.Start(block))
	if err != nil {
		return err
	}
	direct, err := c.view.ResetBlock(c.layout.Directory, block, c.src)
	if err != nil {
		return err
	}
	c.block = block
	if direct {
		c.src = nil
	} else if v, ok := c.r.ifCached(c.key(0).DecodedBlock(block)); ok {
		c.decoded = c.layout.completed(v.(*encoding.Column))
	}
	return nil
}
