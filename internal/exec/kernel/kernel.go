package kernel

import (
	"cmp"
	"iter"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/exec/vec"
)

// Func computes one function over the rows of a frame. A kernel belongs to
// one call site of one Evaluator and may keep scratch memory.
type Func func(f *Frame) error

// KeyFunc writes a key for each selected row of a frame that has no NULL. Rows with equal keys
// have equal results, also across batches. It returns false if a row has no key.
type KeyFunc func(f *Frame, keys []int64) bool

// CallSite describes the call that a kernel is created for. Its types are physical.
type CallSite struct {
	Name   string           // function name
	Args   []arrow.DataType // argument types
	Result arrow.DataType   // result type
	// Consts holds the value of each argument that is a literal, else nil.
	Consts []*columnar.Vector
}

// Frame holds the arguments and the result of one kernel call. For a strict function,
// the evaluator sets Out.Valid from the arguments. Other kernels set it themselves. Rows
// outside Sel may get any value, but must not raise errors.
type Frame struct {
	Args    []*columnar.Vector // argument vectors
	N       int                // length of the vectors
	Sel     []int32            // rows to compute; nil for all
	Out     *columnar.Vector   // result
	Scratch *Scratch           // buffers behind Out
	room    int                // most bytes of a text result; set by text
	// Caller is set if this frame evaluates the dictionary of another frame's argument.
	Caller *Frame
}

// Scratch holds the buffers of a kernel's result. They are reused for every batch.
type Scratch struct {
	data    []byte
	offsets []int32
	builder *columnar.Builder // of Build
	rows    []int32           // of Frame.Rows
	Codes   []int32           // dictionary codes
	Valid   []byte            // validity bitmap
	quota   *TextQuota        // of text results, or nil
	held    int               // bytes of data that quota accounts for
	working int               // bytes of Frame.Reserve
}

// FixedOut sizes the frame's result for N values of T and returns them for writing.
func FixedOut[T any](f *Frame) []T {
	var zero [1]T
	width := len(columnar.Bytes(zero[:]))
	f.Scratch.data = ScratchBytes(f.Scratch.data, f.N*width)
	f.Out.Data = f.Scratch.data
	return columnar.Values[T](f.Out)
}

// ScratchBytes returns b with length n and unspecified content, reusing memory.
func ScratchBytes(b []byte, n int) []byte {
	if cap(b) >= n {
		return b[:n]
	}
	return make([]byte, n, (n+63)&^63)
}

// Sized returns a slice of length n with unspecified contents. It reuses s if possible.
func Sized[T any](s []T, n int) []T {
	if cap(s) >= n {
		return s[:n]
	}
	return make([]T, n)
}

// Each calls fn for every selected row whose result is not null.
func (f *Frame) Each(fn func(i int) error) error {
	valid := f.Out.Valid
	if f.Sel != nil {
		for _, i := range f.Sel {
			if valid == nil || columnar.Bit(valid, int(i)) {
				if err := fn(int(i)); err != nil {
					return err
				}
			}
		}
		return nil
	}
	for i := range f.N {
		if valid == nil || columnar.Bit(valid, i) {
			if err := fn(i); err != nil {
				return err
			}
		}
	}
	return nil
}

// OneRow reports whether the frame selects a single row, as it does for a very large value.
func (f *Frame) OneRow() bool { return f.N == 1 || len(f.Sel) == 1 }

// Rows lists the rows that Each visits. The list is valid until the next call, and must not be changed.
func (f *Frame) Rows() []int32 {
	rows := vec.Rows(f.Sel, f.N)
	if f.Out.Valid == nil {
		return rows
	}
	f.Scratch.rows = vec.Resize(f.Scratch.rows, len(rows))
	return f.Scratch.rows[:bitmap.Keep(f.Scratch.rows, rows, f.Out.Valid)]
}

// LiveTexts yields the values of a text argument in the selected rows of the batch, without the NULLs. That batch is the
// Caller's if the frame evaluates a dictionary, which also has the texts of deleted and hidden rows.
func (f *Frame) LiveTexts(arg int) iter.Seq[[]byte] {
	batch := cmp.Or(f.Caller, f)
	return func(yield func([]byte) bool) {
		texts := batch.Args[arg]
		for _, row := range vec.Rows(batch.Sel, batch.N) {
			if !texts.IsNull(int(row)) && !yield(texts.BytesAt(int(row))) {
				return
			}
		}
	}
}

// WritableValid returns the result's validity bitmap, copied or created so that the
// kernel may change it.
func (f *Frame) WritableValid() []byte {
	if f.Out.Valid == nil {
		f.Scratch.Valid = columnar.ResizeBitmap(f.Scratch.Valid, f.N)
	} else if len(f.Scratch.Valid) == 0 || &f.Out.Valid[0] != &f.Scratch.Valid[0] {
		f.Scratch.Valid = append(f.Scratch.Valid[:0], f.Out.Valid...)
	}
	f.Out.Valid = f.Scratch.Valid
	return f.Out.Valid
}

// Text builds a utf8 or binary result: write appends row i's value to dst.
func (f *Frame) Text(write func(dst []byte, i int) ([]byte, error)) error {
	f.Scratch.offsets = Sized(f.Scratch.offsets, f.N+1)
	offsets, data := f.Scratch.offsets, f.Scratch.data[:0]
	f.room = f.textRoom()
	next := 0
	for _, row := range f.Rows() {
		for ; next <= int(row); next++ {
			offsets[next] = int32(len(data))
		}
		var err error
		if data, err = write(data, int(row)); err != nil {
			return err
		}
		if len(data) > f.room {
			return f.noRoom()
		}
	}
	for ; next <= f.N; next++ {
		offsets[next] = int32(len(data))
	}
	return f.finishText(data)
}

// operand presents one argument to kernels as a dense slice. It caches the expansion of a constant until the value
// changes.
type operand[T comparable] struct {
	buf    []T
	filled int
}

// of returns n values of v; when compact is not nil, the values of its rows.
func (o *operand[T]) of(v *columnar.Vector, n int, compact []int32) []T {
	values := columnar.Values[T](v)
	if !v.Const {
		if compact == nil {
			return values[:n]
		}
		o.filled = 0
		o.buf = Sized(o.buf, len(compact))
		for k, i := range compact {
			o.buf[k] = values[i]
		}
		return o.buf
	}
	if compact != nil {
		n = len(compact)
	}
	// The bytes tell 0 from -0.
	if o.filled >= n && o.filled > 0 && string(columnar.Bytes(o.buf[:1])) == string(columnar.Bytes(values[:1])) {
		return o.buf[:n]
	}
	o.buf = Sized(o.buf, max(n, 64))
	o.filled = len(o.buf)
	for i := range o.buf {
		o.buf[i] = values[0]
	}
	return o.buf[:n]
}

// pieceRows is how many rows a dense loop takes at a time, so that the copies of a constant stay in the L1 cache.
const pieceRows = 512

// between returns the values of the rows [from, to).
func (o *operand[T]) between(v *columnar.Vector, from, to int) []T {
	if v.Const {
		return o.of(v, to-from, nil)
	}
	return columnar.Values[T](v)[from:to]
}

// Repeat copies the first n values of s over the others.
func Repeat[T any](s []T, n int) {
	for n > 0 && n < len(s) {
		n += copy(s[n:], s[:n])
	}
}

// If fewer than 1/sparse of the rows are selected, dense kernels first gather their arguments.
const sparse = 4

// compactRows returns the selection when it is so sparse that gathering pays.
func (f *Frame) compactRows() []int32 {
	if f.Sel != nil && len(f.Sel)*sparse < f.N {
		return f.Sel
	}
	return nil
}

// binaryLoop makes a kernel from a dense loop over two fixed-width arguments. The loop also sees NULL and unselected
// rows, and returns true if any row may have failed. check then finds the error among the selected, non-NULL rows.
func binaryLoop[A, B comparable, R any](loop func(a []A, b []B, out []R) bool, check func(a A, b B) error) Func {
	var oa operand[A]
	var ob operand[B]
	var packed []R
	return func(f *Frame) error {
		out := FixedOut[R](f)
		rows := f.compactRows()
		if rows == nil {
			failed := false
			for from := 0; from < f.N; from += pieceRows {
				to := min(from+pieceRows, f.N)
				failed = loop(oa.between(f.Args[0], from, to), ob.between(f.Args[1], from, to), out[from:to]) || failed
			}
			if failed {
				return f.Each(func(i int) error { return check(At[A](f.Args[0], i), At[B](f.Args[1], i)) })
			}
			return nil
		}
		a, b := oa.of(f.Args[0], f.N, rows), ob.of(f.Args[1], f.N, rows)
		packed = Sized(packed, len(rows))
		failed := loop(a, b, packed)
		for k, i := range rows {
			if failed && (f.Out.Valid == nil || columnar.Bit(f.Out.Valid, int(i))) {
				if err := check(a[k], b[k]); err != nil {
					return err
				}
			}
			out[i] = packed[k]
		}
		return nil
	}
}

// UnaryLoop returns a kernel that runs a dense loop over one fixed-width argument. loop
// also sees NULL and unselected rows, and returns true if any row may have failed. check
// is then called on the selected, non-NULL rows to find the error.
func UnaryLoop[A comparable, R any](loop func(a []A, out []R) bool, check func(a A) error) Func {
	var oa operand[A]
	var packed []R
	return func(f *Frame) error {
		out := FixedOut[R](f)
		rows := f.compactRows()
		a := oa.of(f.Args[0], f.N, rows)
		if rows == nil {
			if loop(a, out) {
				return f.Each(func(i int) error { return check(a[i]) })
			}
			return nil
		}
		packed = Sized(packed, len(rows))
		failed := loop(a, packed)
		for k, i := range rows {
			if failed && (f.Out.Valid == nil || columnar.Bit(f.Out.Valid, int(i))) {
				if err := check(a[k]); err != nil {
					return err
				}
			}
			out[i] = packed[k]
		}
		return nil
	}
}

// PerRow makes a kernel of a function of one fixed-width value that may fail.
func PerRow[A comparable, R any](fn func(a A) (R, error)) Func {
	return func(f *Frame) error {
		a, out := columnar.Values[A](f.Args[0]), FixedOut[R](f)
		mask := RowMask(f.Args[0])
		for _, i := range vec.Rows(f.Sel, f.N) {
			if f.Out.Valid == nil || columnar.Bit(f.Out.Valid, int(i)) {
				var err error
				out[i], err = fn(a[int(i)&mask])
				if err != nil {
					return err
				}
			}
		}
		return nil
	}
}

// PerRow2 is PerRow for two arguments.
func PerRow2[A, B comparable, R any](fn func(a A, b B) (R, error)) Func {
	return func(f *Frame) error {
		a, b, out := columnar.Values[A](f.Args[0]), columnar.Values[B](f.Args[1]), FixedOut[R](f)
		ma, mb := RowMask(f.Args[0]), RowMask(f.Args[1])
		return f.Each(func(i int) (err error) {
			out[i], err = fn(a[i&ma], b[i&mb])
			return err
		})
	}
}

// PerText makes a kernel of a function from a text argument to a fixed value.
func PerText[R any](fn func(p []byte) (R, error)) Func {
	return func(f *Frame) error {
		v, out := f.Args[0], FixedOut[R](f)
		return f.Each(func(i int) (err error) {
			out[i], err = fn(v.BytesAt(i))
			return err
		})
	}
}

// RowMask is 0 for constants and all ones otherwise, so that i&mask is row i's
// physical position.
func RowMask(v *columnar.Vector) int {
	if v.Const {
		return 0
	}
	return -1
}

// At reads row i of a fixed-width argument.
func At[T any](v *columnar.Vector, i int) T {
	return columnar.Values[T](v)[i&RowMask(v)]
}
