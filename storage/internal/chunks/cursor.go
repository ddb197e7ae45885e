package chunks

import (
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/cache"
	"skein/storage/internal/encoding"
)

// Cursor shows one batch of a column after another, and reads only the rows that Fill asks for. It reuses its memory, and
// belongs to one goroutine. The zero value is ready for a stored column. Paths need NewCursors.
type Cursor struct {
	window  encoding.Window
	dense   encoding.Dense
	visible *encoding.Subset // not nil if the batch has the vector of dense
	source  *Source          // nil once the window shows a column with all rows
	miss    *missedRows      // allocated when a column is first not in the cache
	text    textPath         // set for a path
}

// missedRows is the state of a Cursor at rows whose column was not in the cache.
type missedRows struct {
	from, to    int
	placeholder *columnar.Vector
	reader      blockReader
	scratch     encoding.Scratch
	assembly    encoding.Assembly
	blanks      encoding.Blanks
	filled      []int32 // the rows that the assembly has, counted from from
	runs        []blockRun
	counted     int // rows that were added to Source.needed
	inBlock     []int32
}

// blockRun is a needed block and its part of a selection, which is nil for all rows.
type blockRun struct {
	block int
	sel   []int32
}

// Move points the cursor at the rows [from, to), which lie within one aligned batch. The vector is valid until the next Move.
// It is well formed, but any of its fields may change with each Fill.
func (c *Cursor) Move(s *Source, from, to int) *columnar.Vector {
	c.visible, c.source = nil, nil
	if s.cached {
		c.window.Move(s.column.Load(), from, to)
		return &c.window.Vector
	}
	if c.miss == nil {
		c.miss = &missedRows{placeholder: columnar.NewNull(catalog.PhysicalType(s.r.table.Columns[s.col].Type), 0)}
	}
	m := c.miss
	c.source, m.from, m.to, m.filled, m.counted, m.placeholder.Len = s, from, to, m.filled[:0], 0, to-from
	c.window.Show(m.placeholder, 0, to-from)
	return &c.window.Vector
}

// CanCloseGaps reports whether the values are known to have a fixed width.
func (c *Cursor) CanCloseGaps() bool {
	if c.source != nil {
		return columnar.Width(c.window.Vector.Type) > 0
	}
	return c.window.FitsDense()
}

// CloseGaps returns a vector of only the visible rows. The selections of Fill then refer to that vector.
func (c *Cursor) CloseGaps(visible *encoding.Subset) *columnar.Vector {
	c.visible = visible
	c.dense.Move(&c.window, visible)
	return &c.dense.Vector
}

// Fill adds at least the ascending rows sel, or all if sel is nil, to those that have their values.
func (c *Cursor) Fill(sel []int32) error {
	if s := c.source; s != nil && (sel == nil || len(sel) > 0) {
		wanted := sel
		if c.visible != nil || len(sel) == c.window.Vector.Len {
			wanted = nil
		}
		if err := c.read(wanted); err != nil {
			return s.failed(err)
		}
		if c.visible != nil {
			c.dense.Move(&c.window, c.visible)
		}
	}
	if c.visible != nil {
		c.dense.Fill(sel)
	} else {
		c.window.Fill(sel)
	}
	return nil
}

// Detach returns the filled vector of Move as an immutable one.
func (c *Cursor) Detach() *columnar.Vector {
	v := c.window.Vector
	c.window, c.source = (encoding.Window{}), nil
	if c.miss != nil {
		c.miss.scratch, c.miss.assembly, c.miss.blanks = encoding.Scratch{}, encoding.Assembly{}, encoding.Blanks{}
		if pages := c.miss.reader.pages; pages != nil {
			pages.Detach()
		}
	}
	return &v
}

// Strings are decoded singly if less than 1/fewRowsShare of a batch's rows are needed.
const fewRowsShare = 16

// read points the window at a column that has the rows sel, and those of earlier calls.
func (c *Cursor) read(sel []int32) error {
	s, m := c.source, c.miss
	if s.measured {
		if shown, err := c.showLengths(); shown || err != nil {
			return err
		}
	}
	l, err := s.blocks()
	if err != nil {
		return err
	}
	inOneBlock := l.blockRows == 0 || m.from/l.blockRows == (m.to-1)/l.blockRows
	fewStrings := sel != nil && len(sel)*fewRowsShare < m.to-m.from && l.Directory != nil && l.HasStrings()
	single := inOneBlock && !fewStrings
	if sel != nil && !single {
		if !m.add(sel) {
			return nil
		}
		sel = m.filled
	}
	needed := m.to - m.from
	if !single {
		m.findBlocks(sel, l.blockRows)
		needed = min(needed, len(m.runs)*l.blockRows)
	}
	s.needed.Add(int64(needed - m.counted))
	m.counted = needed
	whole, err := s.wholeIfDense()
	computes := whole == nil && err == nil && s.inputs != nil
	if computes {
		m.reader.preparePages(s, needed)
	}
	switch {
	case err != nil:
		return err
	case whole != nil:
		c.window.Move(whole, m.from, m.to)
	case computes && !s.stored().Shredded:
		if single {
			sel = nil
		}
		if err := c.findInText(sel); err != nil || sel != nil {
			return err
		}
	case computes && needed == m.to-m.from && (s.streams() || s.scan.Once):
		if err := c.computeBatch(); err != nil {
			return err
		}
	case single:
		if err := c.showBlock(m.from / l.blockRows); err != nil {
			return err
		}
	default:
		if err := c.assemble(); err != nil || sel != nil {
			return err
		}
	}
	c.source = nil
	return nil
}

// add adds rows to filled, and reports whether any is new.
func (m *missedRows) add(sel []int32) bool {
	before := len(m.filled)
	if before == 0 {
		m.filled = append(m.filled, sel...)
		return true
	}
	at := 0
	for _, row := range sel {
		for at < before && m.filled[at] < row {
			at++
		}
		if at == before || m.filled[at] != row {
			m.filled = append(m.filled, row)
		}
	}
	if len(m.filled) == before {
		return false
	}
	slices.Sort(m.filled)
	return true
}

// findBlocks sets runs to the blocks that have a row of sel.
func (m *missedRows) findBlocks(sel []int32, blockRows int) {
	m.runs = m.runs[:0]
	for block := m.from / blockRows; sel == nil && block*blockRows < m.to; block++ {
		m.runs = append(m.runs, blockRun{block: block})
	}
	for len(sel) > 0 {
		block := (m.from + int(sel[0])) / blockRows
		n, _ := slices.BinarySearch(sel, int32((block+1)*blockRows-m.from))
		m.runs, sel = append(m.runs, blockRun{block, sel[:n]}), sel[n:]
	}
}

// showBlock points the window at the one block that has all rows.
func (c *Cursor) showBlock(block int) error {
	s, m := c.source, c.miss
	column, src, err := m.reader.block(s, block, block+1)
	switch {
	case err != nil:
		return err
	case column == nil:
		m.scratch.OwnDictionaries = !s.isInput
		column, err = s.layout.View(&m.scratch, block, src)
	default:
		column = s.layout.completed(column)
	}
	if err == nil {
		column, err = s.convertColumn(column)
	}
	if first := block * s.layout.blockRows; err == nil {
		c.window.Move(column, m.from-first, m.to-first)
	}
	return err
}

// assemble points the window at a copy of the needed blocks.
func (c *Cursor) assemble() error {
	s, m := c.source, c.miss
	l, per := s.layout, s.layout.blockRows
	first, end := m.from/per*per, 0
	m.assembly.Reset(s.storedType(), min((m.to+per-1)/per*per, s.length)-first)
	for i, run := range m.runs {
		for end = max(end, i+1); end < len(m.runs) && m.runs[end].block == m.runs[end-1].block+1; {
			end++
		}
		m.assembly.SkipTo(run.block*per - first)
		column, src, err := m.reader.block(s, run.block, m.runs[end-1].block+1)
		switch sel := m.withinBlock(run, per); {
		case err != nil:
		case column == nil:
			err = m.assembly.AppendBlock(l.Directory, run.block, src, sel)
		default:
			err = m.assembly.Append(l.completed(column).Values(), sel)
		}
		if err != nil {
			return err
		}
	}
	v, err := s.convert(m.assembly.Vector())
	if err == nil {
		s.holdBuffer(cache.VectorSize(v))
		c.window.Show(v, m.from-first, m.to-first)
	}
	return err
}

// withinBlock counts the selection of a run from its block's first row. It returns nil where most rows are selected.
func (m *missedRows) withinBlock(run blockRun, blockRows int) []int32 {
	if run.sel == nil || len(run.sel)*2 > blockRows {
		return nil
	}
	m.inBlock = m.inBlock[:0]
	for _, row := range run.sel {
		m.inBlock = append(m.inBlock, row+int32(m.from-run.block*blockRows))
	}
	return m.inBlock
}
