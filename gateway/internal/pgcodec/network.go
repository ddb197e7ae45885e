package pgcodec

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/netaddr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
)

// The binary format of inet and cidr has four bytes before the address: the family, the length of the mask, 1 for a cidr,
// and the size of the address.
const (
	networkHeader = 4
	familyV4      = 2
	familyV6      = 3
)

// networkBinary returns the encoder of inet or cidr. Results hold such values as text.
func networkBinary(oid uint32) encoder {
	return func(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
		address, err := casts.ParseInet(v.BytesAt(i))
		dst = append(dst, familyV4+kernel.BoolToByte(address.V6), address.Bits, kernel.BoolToByte(oid == cidrOID), address.MaxBits()/8)
		return address.AppendAddress(dst), err
	}
}

// networkDecoder returns the decoder of inet or cidr, which builds text.
func networkDecoder(dt arrow.DataType) decoder {
	var text []byte
	return func(b *columnar.Builder, p []byte) error {
		size := len(p) - networkHeader
		isAddress := size == 4 && p[0] == familyV4 || size == 16 && p[0] == familyV6
		if !isAddress || int(p[3]) != size || int(p[1]) > 8*size {
			return invalidBinary(dt.String()).WithDetail("The family, the mask and the size of the address do not agree.")
		}
		v := netaddr.Of(p[networkHeader:], p[1])
		if text = v.AppendText(text[:0], true); dt == coltype.CIDR && v != v.Network() {
			return invalidBinary("cidr").WithDetail("The value %s has bits set beyond its mask.", text)
		}
		return b.AppendBytes(text)
	}
}
