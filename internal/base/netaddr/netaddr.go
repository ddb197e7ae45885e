// Package netaddr holds the values of the types inet and cidr, with their stored form and their text.
//
// The stored form is the family (4 or 6), the network's address and the length of the mask. The whole address follows only
// if it has bits beyond the mask. Each value has one form, and the order of the bytes is PostgreSQL's order of the values.
// The values within a network are therefore one range of bytes.
package netaddr

import (
	"encoding/binary"
	"net/netip"
	"strconv"
)

// Value is an address with the length of its mask. The zero value is 0.0.0.0/0.
type Value struct {
	// Hi and Lo are the address, from its first bit. An IPv4 address is the upper half of Hi, and the other bits are zero.
	Hi, Lo uint64
	Bits   uint8
	V6     bool
}

// The sizes of the stored forms without host bits.
const (
	shortV4 = 1 + 4 + 1
	shortV6 = 1 + 16 + 1
)

// Of returns the value of an address of 4 or 16 bytes.
func Of(address []byte, bits uint8) Value {
	if len(address) == 4 {
		return Value{Hi: uint64(binary.BigEndian.Uint32(address)) << 32, Bits: bits}
	}
	return Value{binary.BigEndian.Uint64(address), binary.BigEndian.Uint64(address[8:]), bits, true}
}

// Decode reads a stored form. Other bytes, such as those in the slot of a NULL, give an arbitrary valid value.
func Decode(p []byte) Value {
	switch len(p) {
	case shortV4:
		return Of(p[1:5], min(p[5], 32))
	case shortV4 + 4:
		return Of(p[shortV4:], min(p[5], 32))
	case shortV6:
		return Of(p[1:17], min(p[17], 128))
	case shortV6 + 16:
		return Of(p[shortV6:], min(p[17], 128))
	}
	return Value{}
}

// Append appends the stored form.
func (v Value) Append(dst []byte) []byte {
	network := v.Network()
	dst = append(network.AppendAddress(append(dst, v.Family())), v.Bits)
	if network != v {
		dst = v.AppendAddress(dst)
	}
	return dst
}

// AppendAddress appends the 4 or 16 bytes of the address.
func (v Value) AppendAddress(dst []byte) []byte {
	if !v.V6 {
		return binary.BigEndian.AppendUint32(dst, uint32(v.Hi>>32))
	}
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, v.Hi), v.Lo)
}

// Family returns 4 or 6.
func (v Value) Family() uint8 {
	if v.V6 {
		return 6
	}
	return 4
}

// MaxBits returns the length of the address.
func (v Value) MaxBits() uint8 {
	if v.V6 {
		return 128
	}
	return 32
}

// WithBits returns the same address with another mask.
func (v Value) WithBits(bits uint8) Value {
	v.Bits = bits
	return v
}

// Host returns the same address with the longest mask.
func (v Value) Host() Value { return v.WithBits(v.MaxBits()) }

// mask returns the words whose first bits are set.
func mask(bits uint8) (hi, lo uint64) {
	const ones = ^uint64(0)
	return ^(ones >> bits), ones << (128 - bits)
}

// Network clears the bits beyond the mask.
func (v Value) Network() Value {
	hi, lo := mask(v.Bits)
	return Value{v.Hi & hi, v.Lo & lo, v.Bits, v.V6}
}

// Broadcast sets the bits beyond the mask.
func (v Value) Broadcast() Value { return v.Not().Network().Not() }

// Not inverts the address.
func (v Value) Not() Value {
	hi, lo := mask(v.MaxBits())
	return Value{v.Hi ^ hi, v.Lo ^ lo, v.Bits, v.V6}
}

// Overlaps reports whether one of two networks contains or equals the other.
func (v Value) Overlaps(w Value) bool {
	hi, lo := mask(min(v.Bits, w.Bits))
	return v.V6 == w.V6 && (v.Hi^w.Hi)&hi|(v.Lo^w.Lo)&lo == 0
}

// AppendText appends the text of the value. A single host has a mask only if alwaysMask is set, as it is for cidr.
func (v Value) AppendText(dst []byte, alwaysMask bool) []byte {
	var address [16]byte
	v.AppendAddress(address[:0])
	switch {
	case !v.V6:
		dst = netip.AddrFrom4([4]byte(address[:4])).AppendTo(dst)
	case v.Hi == 0 && v.Lo>>32 == 0 && v.Lo>>16 != 0: // PostgreSQL also writes an IPv4-compatible address with dots.
		dst = netip.AddrFrom4([4]byte(address[12:])).AppendTo(append(dst, "::"...))
	default:
		dst = netip.AddrFrom16(address).AppendTo(dst)
	}
	if alwaysMask || v.Bits != v.MaxBits() {
		dst = strconv.AppendUint(append(dst, '/'), uint64(v.Bits), 10)
	}
	return dst
}
