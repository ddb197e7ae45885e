package mathfn

import (
	"encoding/binary"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/google/uuid"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
)

func init() {
	scalar.Register(
		uuidField("uuid_extract_version", "The version of a UUID of RFC 9562, NULL for other variants.", catalog.SmallInt,
			func(u uuid.UUID) (int16, bool) { return int16(u.Version()), true }),
		uuidField("uuid_extract_timestamp", "The time in a UUID of version 1 or 7, NULL for other versions.", catalog.TimestampTZ, uuidTime),
	)
}

// uuidTime returns the microseconds since 1970. As in PostgreSQL, version 7 gives whole milliseconds.
func uuidTime(u uuid.UUID) (int64, bool) {
	if u.Version() == 7 {
		return int64(binary.BigEndian.Uint64(u[:])>>16) * 1000, true
	}
	return time.Unix(u.Time().UnixTime()).UnixMicro(), u.Version() == 1
}

func uuidField[R any](name, doc string, result arrow.DataType, field func(uuid.UUID) (R, bool)) *scalar.Function {
	return &scalar.Function{Name: name, Doc: doc, MayBeNull: true, Overloads: []scalar.Overload{{
		Params: []scalar.Kind{scalar.UUID}, Result: scalar.Returns(result), Make: scalar.Plain(func(f *kernel.Frame) error {
			out, valid := kernel.FixedOut[R](f), f.WritableValid()
			return f.Each(func(i int) error {
				u := kernel.At[uuid.UUID](f.Args[0], i)
				value, ok := field(u)
				out[i] = value
				if !ok || u.Variant() != uuid.RFC4122 {
					columnar.ClearBit(valid, i)
				}
				return nil
			})
		})}}}
}
