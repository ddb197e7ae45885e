package pgcodec

import (
	"skein/columnar"
	"skein/internal/base/timetz"
	"skein/internal/exec/scalar/casts"
	"skein/sqlstate"
)

// timeTZSize is the size of a binary timetz: 8 bytes of microseconds since midnight, and 4 of seconds west of UTC.
const timeTZSize = 12

// timeTZBinary returns the encoder of timetz. Results hold such values as text, always with an offset.
func timeTZBinary() encoder {
	utc := casts.FixedZone(0)
	return func(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
		t, err := casts.ParseTimeTZ(v.BytesAt(i), &utc, 0)
		dst = order.AppendUint64(dst, uint64(t.Micros))
		return order.AppendUint32(dst, uint32(-t.Offset)), err
	}
}

// timeTZDecoder returns the decoder of timetz, which builds text.
func timeTZDecoder() decoder {
	var text []byte
	return func(b *columnar.Builder, p []byte) error {
		if len(p) != timeTZSize {
			return invalidBinary("timetz").WithDetail("The value has %d bytes instead of %d.", len(p), timeTZSize)
		}
		micros, err := readTime(p[:8])
		if err != nil {
			return err
		}
		west := int32(order.Uint32(p[8:]))
		t := timetz.Value{Micros: micros, Offset: -int64(west)}
		if !t.IsValid() {
			return sqlstate.New(sqlstate.InvalidZoneDisplacement, "time zone displacement out of range").
				WithHint("Send an offset of less than 16 hours, in seconds west of UTC.")
		}
		text = t.AppendText(text[:0])
		return b.AppendBytes(text)
	}
}
