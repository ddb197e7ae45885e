package eval

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
)

// picker assembles a result from several vectors, row by row.
type picker struct {
	out     columnar.Vector
	mem     kernel.Scratch
	pick    []int32
	sources []*columnar.Vector
	rows    []int32 // those of each source, one after another
	ends    []int   // by source: the end of its rows
	open    openRows
	rest    *columnar.Vector // of the rows that no source has, or nil

	pool    textPool
	coded   []codedSource // by source, and then for rest
	values  []*columnar.Vector
	codeMem kernel.Scratch
	words   []columnar.Vector // the sources of a numeric result, as integers
	skip    int               // batches left to skip after the pool filled up
}

// codedSource is a text vector as codes of a pool.
type codedSource struct {
	vector columnar.Vector
	codes  []int32
	dict   *columnar.Vector
	remap  []int32 // the codes of its entries
}

func (p *picker) start(b *columnar.Batch, sel []int32) {
	p.sources, p.rows, p.ends, p.rest = p.sources[:0], p.rows[:0], p.ends[:0], nil
	p.open.reset(sel, b.Len)
}

// take assigns rows to a vector.
func (p *picker) take(v *columnar.Vector, rows []int32) {
	p.sources, p.rows = append(p.sources, v), append(p.rows, rows...)
	p.ends = append(p.ends, len(p.rows))
}

// takeRest assigns the open rows to the results of a node.
func (p *picker) takeRest(n node, b *columnar.Batch) (err error) {
	if isPlain(n) && p.open.count*restShare >= b.Len {
		p.rest, err = n.eval(b, nil)
		return err
	}
	if p.open.count == 0 {
		return nil
	}
	rows := p.open.selection()
	v, err := n.eval(b, rows)
	p.take(v, vec.Rows(rows, b.Len))
	return err
}

// If at least 1/restShare of the rows come from one vector, copying it whole is faster.
const restShare = 8

// finish returns the result. Each selected row must have been assigned.
func (p *picker) finish(dt arrow.DataType, n int) (*columnar.Vector, error) {
	p.out = columnar.Vector{Type: dt, Len: n}
	f := kernel.Frame{N: n, Out: &p.out, Scratch: &p.mem}
	if columnar.Width(dt) > 0 {
		kernel.Scatter(&f, p.sources, p.rows, p.ends, p.rest)
		return &p.out, nil
	}
	if coltype.IsNumeric(dt) && p.finishWords(n) {
		return &p.out, nil
	}
	if isText(dt) && n >= threshold.MemoRows.Int() && p.finishCodes(dt, n) {
		return &p.out, nil
	}
	if p.rest != nil {
		p.take(p.rest, vec.Rows(p.open.selection(), n))
	}
	p.pick = kernel.Sized(p.pick, n)
	vec.FillMissing(p.pick, n)
	from := 0
	for k, end := range p.ends {
		for _, row := range p.rows[from:end] {
			p.pick[row] = int32(k)
		}
		from = end
	}
	if err := kernel.MergePicks(&f, p.sources, p.pick); err != nil {
		return nil, err
	}
	return &p.out, nil
}

// finishWords builds a numeric result like one of integers, if each source has only words.
func (p *picker) finishWords(n int) bool {
	p.values = append(append(p.values[:0], p.sources...), p.rest)
	p.words = kernel.Sized(p.words, len(p.values))
	for k, v := range p.values {
		if v == nil || vec.AllNull(v) {
			continue
		}
		data := columnar.Bytes(numericvec.Words(v, n))
		if v.Const && len(v.BytesAt(0)) == numeric.WordBytes {
			data = v.BytesAt(0)
		}
		if data == nil {
			return false
		}
		p.words[k] = columnar.Vector{Type: catalog.BigInt, Len: n, Const: v.Const, Valid: v.Valid, Data: data}
		p.values[k] = &p.words[k]
	}
	words, last := columnar.Vector{Type: catalog.BigInt}, len(p.sources)
	kernel.Scatter(&kernel.Frame{N: n, Out: &words, Scratch: &p.mem}, p.values[:last], p.rows, p.ends, p.values[last])
	p.out.Valid, p.out.Data, p.out.Offsets = words.Valid, words.Data, numericvec.WordOffsets(n)
	return true
}

// firstCode gives the unselected rows a code that every dictionary has.
var firstCode = columnar.NewConst(catalog.Integer, make([]byte, 4), 1)

// finishCodes builds a text result with a dictionary, if each source is constant or has a small one.
func (p *picker) finishCodes(dt arrow.DataType, n int) bool {
	all := append(p.values[:0], p.sources...)
	if p.rest != nil {
		all = append(all, p.rest)
	}
	p.values = all
	if p.skip > 0 {
		p.skip--
		return false
	}
	for _, v := range all {
		if !v.Const && (v.Dict == nil || v.Dict.Len > min(n, threshold.DictionaryEntries.Int())) {
			return false
		}
	}
	for len(p.coded) < len(all) {
		p.coded = append(p.coded, codedSource{})
	}
	for k, v := range all {
		all[k] = p.coded[k].encode(v, n, &p.pool)
		if all[k] == nil {
			const rest = 64
			p.pool, p.coded, p.skip = textPool{}, nil, rest
			return false
		}
	}
	if len(p.pool.codes) == 0 {
		return false
	}
	rest, codes := firstCode, columnar.Vector{Type: catalog.Integer}
	if p.rest != nil && !vec.AllNull(p.rest) {
		rest = all[len(p.sources)]
	} else if p.rest != nil {
		p.take(p.rest, vec.Rows(p.open.selection(), n))
	}
	kernel.Scatter(&kernel.Frame{N: n, Out: &codes, Scratch: &p.codeMem}, all[:len(p.sources)], p.rows, p.ends, rest)
	p.out.Valid, p.out.Codes, p.out.Dict = codes.Valid, columnar.Values[int32](&codes), p.pool.dictionary(dt)
	return true
}

// encode returns the codes of n rows of v as integers, or nil if the pool is full.
func (c *codedSource) encode(v *columnar.Vector, n int, pool *textPool) *columnar.Vector {
	ok := true
	c.vector = columnar.Vector{Type: catalog.Integer, Len: n, Const: v.Const, Valid: v.Valid}
	switch {
	case vec.AllNull(v):
		return columnar.NewNull(catalog.Integer, n)
	case v.Const:
		c.codes = kernel.Sized(c.codes, 1)
		c.codes[0], ok = pool.code(v.BytesAt(0))
	default:
		if c.dict != v.Dict {
			c.dict, c.remap = v.Dict, kernel.Sized(c.remap, v.Dict.Len)
			for i := 0; ok && i < len(c.remap); i++ {
				c.remap[i], ok = pool.code(v.Dict.BytesAt(i))
			}
		}
		c.codes = kernel.Sized(c.codes, n)
		codes, remap := c.codes, c.remap
		for i, code := range v.Codes[:n] {
			codes[i] = remap[min(uint32(code), uint32(len(remap)-1))] // An unselected row may have any code.
		}
	}
	c.vector.Data = columnar.Bytes(c.codes)
	if !ok {
		return nil
	}
	return &c.vector
}
