package eval

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// callNode runs one kernel over its arguments.
type callNode struct {
	fn   scalar.Call
	args []node
	dt   arrow.DataType

	out   columnar.Vector
	mem   kernel.Scratch
	f     kernel.Frame
	entry *entryCache
	memo  *memo // or nil
	bits  kernel.Mask
	// fixed says that out is valid for every batch, because the arguments are constants that were too large to fold.
	fixed bool
	// rebind creates fn again, without the buffers that it has grown. It may be nil.
	rebind func() (scalar.Call, error)
}

func (n *callNode) typ() arrow.DataType { return n.dt }

// load evaluates the arguments into the frame. It reports whether the result is NULL in every row, and whether it is
// constant.
func (n *callNode) load(b *columnar.Batch, sel []int32) (null, constant bool, err error) {
	n.f.Args = n.f.Args[:0]
	n.f.N, n.f.Sel = b.Len, sel
	n.f.Out, n.f.Scratch = &n.out, &n.mem
	constant = !n.fn.Volatile
	for _, a := range n.args {
		v, err := a.eval(b, sel)
		if err != nil {
			return false, false, err
		}
		if !n.fn.NonStrict && vec.AllNull(v) {
			return true, false, nil
		}
		constant = constant && v.Const
		n.f.Args = append(n.f.Args, v)
	}
	return false, constant, nil
}

func (n *callNode) eval(b *columnar.Batch, sel []int32) (*columnar.Vector, error) {
	if n.fn.Kernel == nil || b.Len == 0 || (sel != nil && len(sel) == 0) {
		return columnar.NewNull(n.dt, b.Len), nil
	}
	null, constant, err := n.load(b, sel)
	if err != nil {
		return nil, err
	}
	if null {
		return columnar.NewNull(n.dt, b.Len), nil
	}
	if constant {
		return n.evalConst(b.Len)
	}
	v, ok, err := n.entries()
	switch {
	case err != nil:
		return nil, err
	case ok:
		return n.spread(v), nil
	}
	return n.runOncePerValue()
}

// runOncePerValue is run through the memo, if that applies.
func (n *callNode) runOncePerValue() (*columnar.Vector, error) {
	if n.memo != nil {
		if v, err := n.memo.eval(n); v != nil || err != nil {
			return v, err
		}
	}
	return n.run()
}

func isText(dt arrow.DataType) bool { return coltype.LayoutOf(dt) == coltype.Bytes }

// run calls the kernel on the loaded frame.
func (n *callNode) run() (*columnar.Vector, error) {
	if err := n.f.Interrupted(); err != nil {
		return nil, err
	}
	n.out = columnar.Vector{Type: n.dt, Len: n.f.N}
	if !n.fn.NonStrict {
		n.out.Valid = n.jointValidity()
	}
	if err := n.fn.Kernel(&n.f); err != nil {
		return nil, sqlstate.InFunction(err)
	}
	return &n.out, n.dropWorkingMemory()
}

// dropWorkingMemory replaces a kernel that has run on a large value. Otherwise each call of a statement would keep
// buffers of that size. It spares the kernel whose large argument is the same in all batches, and may be cached.
func (n *callNode) dropWorkingMemory() (err error) {
	if !n.f.OneRow() || n.rebind == nil {
		return nil
	}
	row := vec.RowAt(n.f.Sel, 0)
	for k, v := range n.f.Args {
		if vec.CopiedBytes(v, row, row+1) <= vec.BatchBytes/2 {
			continue
		}
		if runsOnce := !slices.ContainsFunc(n.args, varies); runsOnce || varies(n.args[k]) {
			n.fn, err = n.rebind()
			n.mem.ReleaseWorking()
			return err
		}
	}
	return nil
}

// jointValidity is the conjunction of the arguments' bitmaps.
func (n *callNode) jointValidity() []byte {
	var joint []byte
	owned := false
	for _, v := range n.f.Args {
		switch {
		case v.Valid == nil || v.Const:
		case joint == nil:
			joint = v.Valid
		case owned:
			joint = columnar.AndBitmaps(joint, joint, v.Valid, n.f.N)
		default:
			n.mem.Valid = columnar.AndBitmaps(n.mem.Valid, joint, v.Valid, n.f.N)
			joint, owned = n.mem.Valid, true
		}
	}
	return joint
}

// evalConst computes one row and repeats it.
func (n *callNode) evalConst(rows int) (*columnar.Vector, error) {
	if n.fixed {
		n.out.Len = rows
		return &n.out, nil
	}
	n.f.N, n.f.Sel = 1, nil
	v, err := n.run()
	if err != nil {
		return nil, err
	}
	v.Const, v.Len = true, rows
	n.fixed = !slices.ContainsFunc(n.args, varies)
	return v, nil
}

// varies reports whether a node may have another value in the next batch.
func varies(n node) bool {
	switch n := n.(type) {
	case *literalNode:
		return false
	case *callNode:
		return !n.fixed
	}
	return true
}

// choose narrows a selection by a comparison or any other boolean function.
func (n *callNode) choose(b *columnar.Batch, sel, dst []int32) ([]int32, error) {
	if n.fn.Kernel == nil || b.Len == 0 || (sel != nil && len(sel) == 0) {
		return dst, nil
	}
	null, constant, err := n.load(b, sel)
	if err != nil || null {
		return dst, err
	}
	if constant {
		v, err := n.evalConst(b.Len)
		if err != nil {
			return nil, err
		}
		return kernel.SelectTrue(v, b.Len, sel, dst), nil
	}
	if kernel.WorthMasking(sel, b.Len) {
		n.bits = n.bits.For(b.Len)
		if n.maskLoaded(n.bits) {
			return n.bits.AppendRows(dst, sel, b.Len), nil
		}
	}
	if v, ok, err := n.entries(); err != nil {
		return nil, err
	} else if ok {
		return n.chooseEntries(v, dst), nil
	}
	if n.fn.Comparer == nil {
		v, err := n.runOncePerValue()
		if err != nil {
			return nil, err
		}
		return kernel.SelectTrue(v, b.Len, sel, dst), nil
	}
	base := len(dst)
	dst = n.fn.Comparer.Select(&n.f, dst)
	for _, v := range n.f.Args {
		if !v.Const {
			dst = kernel.DropNulls(v.Valid, dst, base)
		}
	}
	return dst, n.dropWorkingMemory()
}

// entryCache holds the result of a total function (see scalar.Function.Total) for each entry of one dictionary.
type entryCache struct {
	dict   *columnar.Vector // the dictionary it belongs to
	seen   *columnar.Vector // a dictionary that was seen before, but not evaluated
	result *columnar.Vector
	codes  []int32 // for text results: entry -> entry of result
	whole  bool    // codes is the identity
	mem    kernel.Scratch
	out    columnar.Vector

	masker   kernel.CodeMasker // of a boolean result
	maskable bool
}

// entries fills the cache for the call's only dictionary argument, and returns that argument. It returns false if
// caching does not apply or is not worthwhile.
func (n *callNode) entries() (*columnar.Vector, bool, error) {
	k := n.dictionaryArg()
	if k < 0 {
		return nil, false, nil
	}
	if n.entry == nil {
		n.entry = &entryCache{}
	}
	v, c := n.f.Args[k], n.entry
	if lasting := n.literalOthers(k); c.dict != v.Dict || !lasting {
		rows := n.f.N
		if n.f.Sel != nil {
			rows = len(n.f.Sel)
		}
		// A large dictionary pays off when more than one batch refers to it.
		if v.Dict.Len > rows && (!lasting || c.seen != v.Dict) {
			c.seen = v.Dict
			return nil, false, nil
		}
		if err := n.fillEntries(k); err != nil {
			return nil, false, err
		}
	}
	return v, c.result != nil, nil
}

// chooseEntries appends the rows whose entry's result is true.
func (n *callNode) chooseEntries(v *columnar.Vector, dst []int32) []int32 {
	base, hits := len(dst), n.entry.result.Data
	rows := n.f.N
	if n.f.Sel != nil {
		rows = len(n.f.Sel)
	}
	dst = vec.Extend(dst, rows)
	out, k := dst[base:], 0
	if n.f.Sel == nil {
		for i, code := range v.Codes[:n.f.N] {
			out[k] = int32(i)
			k += int(hits[code])
		}
	} else {
		for _, i := range n.f.Sel {
			out[k] = i
			k += int(hits[v.Codes[i]])
		}
	}
	return kernel.DropNulls(v.Valid, dst[:base+k], base)
}

// dictionaryArg is the argument that is a dictionary while all others are
// constant, or -1.
func (n *callNode) dictionaryArg() int {
	if !n.fn.Total || n.fn.NonStrict || coltype.IsNested(n.dt) {
		return -1
	}
	found := -1
	for i, v := range n.f.Args {
		switch {
		case v.Const:
		case v.Dict == nil || found >= 0:
			return -1
		default:
			found = i
		}
	}
	return found
}

// literalOthers reports that the other arguments are literals, so that a cached
// result holds for every batch.
func (n *callNode) literalOthers(k int) bool {
	for i, a := range n.args {
		if _, ok := a.(*literalNode); !ok && i != k {
			return false
		}
	}
	return true
}

// fillEntries evaluates the dictionary of argument k into the cache. A NULL
// among the results leaves the cache without a result.
func (n *callNode) fillEntries(k int) error {
	c := n.entry
	dict := n.f.Args[k].Dict
	c.dict, c.result = dict, nil
	args := append([]*columnar.Vector(nil), n.f.Args...)
	args[k] = dict
	f := kernel.Frame{Args: args, N: dict.Len, Out: &columnar.Vector{Type: n.dt, Len: dict.Len}, Scratch: &kernel.Scratch{}, Caller: &n.f}
	// No budget accounts for the cache, so it may not be much larger than the dictionary.
	quota := &kernel.TextQuota{MaxValue: 2*len(dict.Data) + vec.ShortValue*dict.Len + vec.BatchBytes/16}
	f.Scratch.SetQuota(quota)
	defer quota.Close()
	// The entry that failed may be unused. Without a cached result, the kernel runs on the selected rows, and reports
	// the error only if one of them has it.
	if err := n.fn.Kernel(&f); err != nil || f.Out.Valid != nil {
		return n.f.Interrupted()
	}
	c.result = f.Out
	c.maskable = n.dt.ID() == arrow.BOOL && c.masker.Reset(f.Out.Data[:dict.Len])
	if f.Out.Offsets != nil {
		c.distinguish()
	}
	return nil
}

// distinguish deduplicates the entries of a text result, because a dictionary's entries must be distinct.
func (c *entryCache) distinguish() {
	r := c.result
	c.codes = make([]int32, r.Len)
	c.whole = true
	seen := make(map[string]int32, r.Len)
	var keep []int32
	for i := range r.Len {
		s := string(r.BytesAt(i))
		code, ok := seen[s]
		if !ok {
			code = int32(len(keep))
			seen[s] = code
			keep = append(keep, int32(i))
		}
		c.codes[i] = code
		c.whole = c.whole && code == int32(i)
	}
	if !c.whole {
		c.result = columnar.Gather(r, keep, nil)
	}
}

// spread gives every row the result of its entry.
func (n *callNode) spread(v *columnar.Vector) *columnar.Vector {
	c := n.entry
	c.out = columnar.Vector{Type: n.dt, Len: n.f.N, Valid: v.Valid}
	if c.result.Offsets != nil {
		c.out.Dict = c.result
		c.out.Codes = v.Codes
		if !c.whole {
			c.mem.Codes = kernel.Sized(c.mem.Codes, n.f.N)
			for i, code := range v.Codes[:n.f.N] {
				c.mem.Codes[i] = c.codes[code]
			}
			c.out.Codes = c.mem.Codes
		}
		return &c.out
	}
	spreadValues(&c.out, &c.mem, c.result, v.Codes[:n.f.N])
	return &c.out
}

// spreadValues gives row i of a fixed-width result the value at codes[i].
func spreadValues(out *columnar.Vector, mem *kernel.Scratch, values *columnar.Vector, codes []int32) {
	f := kernel.Frame{N: out.Len, Out: out, Scratch: mem}
	switch columnar.Width(out.Type) {
	case 1:
		spreadFixed(kernel.FixedOut[uint8](&f), columnar.Values[uint8](values), codes)
	case 2:
		spreadFixed(kernel.FixedOut[uint16](&f), columnar.Values[uint16](values), codes)
	case 4:
		spreadFixed(kernel.FixedOut[uint32](&f), columnar.Values[uint32](values), codes)
	case 8:
		spreadFixed(kernel.FixedOut[uint64](&f), columnar.Values[uint64](values), codes)
	default:
		spreadFixed(kernel.FixedOut[i128.Int](&f), columnar.Values[i128.Int](values), codes)
	}
}

func spreadFixed[T any](out, entries []T, codes []int32) {
	out = out[:len(codes)]
	for i, c := range codes {
		out[i] = entries[c]
	}
}
