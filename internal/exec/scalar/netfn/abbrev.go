package netfn

import (
	"encoding/binary"
	"strconv"
)

// appendAbbreviated appends a network without the octets or groups that lie beyond its mask.
func appendAbbreviated(dst []byte, v value) []byte {
	var address [16]byte
	v.AppendAddress(address[:0])
	octets := (int(v.Bits) + 7) / 8
	embedsV4 := v.Hi == 0 && octets > 12
	switch {
	case !v.V6:
		dst = appendOctets(dst, address[:max(octets, 1)])
	case embedsV4 && v.Lo>>32 == 0xffff:
		dst = appendOctets(append(dst, "::ffff:"...), address[12:max(octets, 14)])
	case embedsV4 && v.Lo>>32 == 0 && v.Lo>>16 != 0:
		dst = appendOctets(append(dst, "::"...), address[12:max(octets, 14)])
	default:
		dst = appendShortGroups(dst, address[:max(octets+octets%2, 4)])
	}
	return strconv.AppendUint(append(dst, '/'), uint64(v.Bits), 10)
}

func appendOctets(dst, octets []byte) []byte {
	for _, octet := range octets {
		dst = append(strconv.AppendUint(dst, uint64(octet), 10), '.')
	}
	return dst[:len(dst)-1]
}

// appendShortGroups writes :: for the first of the longest runs of zeros, even if that is one group.
func appendShortGroups(dst, p []byte) []byte {
	var from, to int
	for start, i := 0, 0; i < len(p); i += 2 {
		if p[i]|p[i+1] != 0 {
			start = i + 2
		} else if i+2-start > to-from {
			from, to = start, i+2
		}
	}
	if to > from {
		dst = append(appendGroups(dst, p[:from]), "::"...)
	}
	return appendGroups(dst, p[to:])
}

func appendGroups(dst, p []byte) []byte {
	for i := 0; i < len(p); i += 2 {
		if i > 0 {
			dst = append(dst, ':')
		}
		dst = strconv.AppendUint(dst, uint64(binary.BigEndian.Uint16(p[i:])), 16)
	}
	return dst
}
