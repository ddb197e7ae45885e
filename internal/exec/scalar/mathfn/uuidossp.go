package mathfn

import (
	"encoding/binary"

	"github.com/google/uuid"

	"skein/catalog"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
)

// The functions of the extension uuid-ossp call these. Plans may have them once compat.Extensions is open.
const (
	UUIDOfTime = "uuid_of_time"
	UUIDOfMD5  = "uuid_of_md5"
	UUIDOfSHA1 = "uuid_of_sha1"
)

func init() {
	scalar.Register(
		nameBasedUUID(UUIDOfMD5, uuid.NewMD5),
		nameBasedUUID(UUIDOfSHA1, uuid.NewSHA1),
		&scalar.Function{Name: UUIDOfTime, Internal: true, Total: true, Doc: "A UUID of version 1, from a time in microseconds and a random UUID.", Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.TimestampTZ, scalar.UUID}, Result: scalar.Returns(catalog.UUID), Make: scalar.Plain(timeBasedUUIDs)}}})
}

func nameBasedUUID(name string, hash func(uuid.UUID, []byte) uuid.UUID) *scalar.Function {
	return &scalar.Function{Name: name, Internal: true, Total: true, Doc: "The UUID of a name in a namespace.", Overloads: []scalar.Overload{{
		Params: []scalar.Kind{scalar.UUID, scalar.Text}, Result: scalar.Returns(catalog.UUID),
		Make: scalar.Plain(func(f *kernel.Frame) error {
			out := kernel.FixedOut[uuid.UUID](f)
			return f.Each(func(i int) error {
				out[i] = hash(kernel.At[uuid.UUID](f.Args[0], i), f.Args[1].BytesAt(i))
				return nil
			})
		}),
	}}}
}

// unixEpochTicks is 1970-01-01 in the unit of version 1, which is 100 ns since 1582-10-15.
const unixEpochTicks = 122_192_928_000_000_000

// timeBasedUUIDs takes the clock sequence and the node from the random UUID, so workers need no shared state.
func timeBasedUUIDs(f *kernel.Frame) error {
	out := kernel.FixedOut[uuid.UUID](f)
	return f.Each(func(i int) error {
		ticks, u := uint64(kernel.At[int64](f.Args[0], i)*10+unixEpochTicks), kernel.At[uuid.UUID](f.Args[1], i)
		binary.BigEndian.PutUint32(u[0:], uint32(ticks))
		binary.BigEndian.PutUint16(u[4:], uint16(ticks>>32))
		binary.BigEndian.PutUint16(u[6:], uint16(ticks>>48)&0x0fff|0x1000)
		u[10] |= 0x03 // A local multicast address is that of no network card.
		out[i] = u
		return nil
	})
}
