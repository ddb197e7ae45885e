package flightproto

import (
	"encoding/binary"
	"errors"
	"slices"
	"unsafe"

	"skein/columnar"
	"skein/sqlstate"
)

// Between workers, integers are sent with frame-of-reference packing: most keys, decimals and dates need one to four
// bytes instead of eight. The body of a packed message is a sequence of buffers. Each begins with a form byte (0 for
// unpacked, else the bytes per integer before and after packing, one hexadecimal digit each), then its unpacked length
// as a varint, and for packed integers the base in eight bytes. The message's descriptor, which other messages of a
// DoGet lack, has the unpacked length of the whole body as a varint in its command. Only record batches are packed,
// because readers reuse one buffer for unpacking.

// Bounds of what is packed.
const (
	minPackedBytes = 1 << 12 // of a body: small ones are not worth it
	packingSample  = 64      // integers sampled to decide whether to pack a buffer
	maxUnpackRatio = 8       // the most that unpacking may multiply a size by
)

// packer is a body that is being packed. It is an io.Writer that is given each buffer
// in one piece.
type packer struct {
	body  []byte
	tries bool // try to pack buffers that are not packed yet
	// ready are columns that are already packed. Each arrives as a buffer that starts at placeholder.
	ready       []packedColumn
	placeholder *byte
}

// packedColumn is integers that are packed.
type packedColumn struct {
	packed  []byte
	packing columnar.Packing
	size    int // bytes of each integer before

	// On the receiving side:
	to    []byte // where they belong
	taken bool   // they are unpacked elsewhere
}

func (p *packer) Write(buffer []byte) (int, error) {
	if len(p.ready) > 0 && unsafe.SliceData(buffer) == p.placeholder {
		next := p.ready[0]
		p.ready = p.ready[1:]
		p.begin(next.size, next.packing, len(buffer))
		p.body = append(p.body, next.packed...)
		return len(buffer), nil
	}
	if !p.tries || !packIntegers[int64](p, buffer) && !packIntegers[int32](p, buffer) {
		p.body = append(binary.AppendUvarint(append(p.body, 0), uint64(len(buffer))), buffer...)
	}
	return len(buffer), nil
}

// begin writes what comes before packed integers.
func (p *packer) begin(size int, as columnar.Packing, length int) {
	p.body = binary.AppendUvarint(append(p.body, byte(size<<4|as.Width)), uint64(length))
	p.body = binary.LittleEndian.AppendUint64(p.body, uint64(as.Base))
}

// packIntegers appends a buffer as integers of a size, if it can be cut into such and
// that saves at least half.
func packIntegers[T int32 | int64](p *packer, buffer []byte) bool {
	size := int(unsafe.Sizeof(T(0)))
	if len(buffer) < packingSample*size {
		return false
	}
	values, ok := integersOf[T](buffer)
	if !ok {
		return false
	}
	if columnar.PackedWidth(columnar.Range(values[:packingSample], nil))*2 > size {
		return false
	}
	low, high := columnar.Range(values, nil)
	packing := columnar.Packing{Base: low, Width: columnar.PackedWidth(low, high)}
	if packing.Width*2 > size {
		return false
	}
	p.begin(size, packing, len(buffer))
	at := len(p.body)
	p.body = slices.Grow(p.body, len(values)*packing.Width)[:at+len(values)*packing.Width]
	columnar.Pack(p.body[at:], values, nil, packing)
	return true
}

// integersOf is a buffer as integers, if it consists of such.
func integersOf[T int32 | int64](buffer []byte) ([]T, bool) {
	size := unsafe.Sizeof(T(0))
	start := unsafe.Pointer(unsafe.SliceData(buffer))
	if uintptr(len(buffer))%size != 0 || uintptr(start)%size != 0 {
		return nil, false
	}
	return unsafe.Slice((*T)(start), uintptr(len(buffer))/size), true
}

func damagedPacking() error {
	return sqlstate.New(sqlstate.ProtocolViolation, "a packed message of rows between workers is malformed")
}

// errLong says that a record is too long for one message.
var errLong = errors.New("the rows take several messages")

// WritePacked is Write for a batch that may be packed. It sends packed integers unchanged if the reader supports that.
func (w *BatchWriter) WritePacked(b *columnar.PackedBatch) error {
	if b.Packed != nil && w.codes && w.packs && w.payloads.raw != nil {
		if err := w.writeReady(b); !errors.Is(err, errLong) {
			return err
		}
	}
	return w.Write(w.unpacked.Rows(b, 0, b.Len))
}

// placeholder is shared by all streams. Nothing reads or writes it, so it takes no physical memory.
var placeholder [1 << 20]byte

// writeReady sends a packed batch in one message, or returns errLong.
func (w *BatchWriter) writeReady(b *columnar.PackedBatch) error {
	// arrow-go lays out the message. For each packed column it gets a placeholder of the unpacked size, which it never
	// reads.
	w.payloads.placeholder = placeholder[:]
	if 8*b.Len > len(placeholder) {
		w.payloads.placeholder = make([]byte, 8*b.Len)
	}
	out := b.Batch
	out.Cols = slices.Clone(b.Cols)
	for i, packing := range b.Packed {
		if packing.Width > 0 {
			v := *b.Cols[i]
			size := columnar.Width(v.Type)
			w.payloads.ready = append(w.payloads.ready, packedColumn{packed: v.Data, packing: packing, size: size})
			v.Data = w.payloads.placeholder[:size*b.Len]
			out.Cols[i] = &v
		}
	}
	defer func() { w.payloads.ready = w.payloads.ready[:0] }()
	return w.write(&out, nil)
}
