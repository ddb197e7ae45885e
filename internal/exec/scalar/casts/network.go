package casts

import (
	"bytes"
	"encoding/hex"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/netaddr"
	"skein/internal/exec/kernel"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

func init() { Register(Rule{Context: networkContext, Make: toNetwork}) }

func networkContext(from, to arrow.DataType) Context {
	switch {
	case from == coltype.CIDR && to == coltype.Inet:
		return Implicit
	case from == coltype.Inet && to == coltype.CIDR, from.ID() == arrow.STRING && coltype.IsNetwork(to):
		return Assignment
	}
	return Never
}

func toNetwork(from, to arrow.DataType) (kernel.Func, error) {
	convert := ParseInet
	if coltype.IsNetwork(from) {
		convert = func(p []byte) (netaddr.Value, error) { return netaddr.Decode(p).Network(), nil }
	} else if to == coltype.CIDR {
		convert = parseCIDR
	}
	return func(f *kernel.Frame) error {
		return f.Text(func(dst []byte, i int) ([]byte, error) {
			v, err := convert(f.Args[0].BytesAt(i))
			return v.Append(dst), err
		})
	}, nil
}

// ParseInet reads the text of an inet.
func ParseInet(text []byte) (netaddr.Value, error) { return parseNetwork(text, "inet", parseHostV4) }

func parseCIDR(text []byte) (netaddr.Value, error) {
	v, err := parseNetwork(text, "cidr", parseNetworkV4)
	if err == nil && v != v.Network() {
		err = sqlstate.New(sqlstate.InvalidText, "invalid cidr value: %q", text).WithDetail("The value has bits set beyond its mask.").
			WithHint("Write %s, or use the type inet.", v.Network().AppendText(nil, true))
	}
	return v, err
}

// noMask is the length of a mask that the text leaves out.
const noMask = -1

func parseNetwork(text []byte, typeName string, parseV4 func([]byte, int) (netaddr.Value, bool)) (netaddr.Value, error) {
	address, mask, hasMask := bytes.Cut(text, []byte("/"))
	parse, bits, ok := parseV4, noMask, true
	if hasMask {
		bits, ok = parseOctet(mask)
	}
	if bytes.IndexByte(address, ':') >= 0 {
		parse, ok = parseV6, ok && !hasLeadingZero(mask)
	}
	if v, valid := parse(address, bits); ok && valid && v.Bits <= v.MaxBits() {
		return v, nil
	}
	return netaddr.Value{}, invalidText(typeName, text)
}

// parseOctet reads a decimal number up to 255.
func parseOctet(p []byte) (n int, ok bool) {
	for _, c := range p {
		if n = 10*n + int(c-'0'); c-'0' > 9 || n > 255 {
			return 0, false
		}
	}
	return n, len(p) > 0
}

func hasLeadingZero(p []byte) bool { return len(p) > 1 && p[0] == '0' }

// parseOctets reads one to four numbers with dots between them. n is 0 for other text.
func parseOctets(p []byte) (address [4]byte, n int) {
	octet, empty := 0, true
	for _, c := range p {
		if c == '.' && !empty && n < 3 {
			n, octet, empty = n+1, 0, true
			continue
		}
		if octet = 10*octet + int(c-'0'); c-'0' > 9 || octet > 255 {
			return address, 0
		}
		address[n], empty = byte(octet), false
	}
	if empty {
		return address, 0
	}
	return address, n + 1
}

// parseHostV4 reads the address of an inet. It may leave out the octets that the mask does not cover whole.
func parseHostV4(p []byte, bits int) (netaddr.Value, bool) {
	address, n := parseOctets(bytes.TrimSuffix(p, []byte(".")))
	if bits == noMask {
		bits = 32
	}
	return netaddr.Of(address[:], uint8(bits)), n > 0 && bits/8 <= n
}

// parseNetworkV4 reads the address of a cidr, which may be short or hexadecimal.
func parseNetworkV4(p []byte, bits int) (netaddr.Value, bool) {
	address, n := parseOctets(p)
	if isHex := len(p) > 2 && p[0] == '0' && p[1]|0x20 == 'x'; isHex && len(p) <= 10 {
		digits := []byte("00000000")
		copy(digits, p[2:])
		if _, err := hex.Decode(address[:], digits); err == nil {
			n = (len(p) - 1) / 2
		}
	}
	if bits == noMask {
		bits = classfulBits(address[0], n)
	}
	return netaddr.Of(address[:], uint8(bits)), n > 0
}

// classfulBits returns the mask of an address's class, widened to the octets that were written.
func classfulBits(first byte, octets int) int {
	switch {
	case first >= 240:
		return 32
	case first == 224 && octets == 1: // all of multicast
		return 4
	case first >= 224, first < 128:
		return 8 * octets
	case first >= 192:
		return 8 * max(octets, 3)
	}
	return 8 * max(octets, 2)
}

func parseV6(p []byte, bits int) (netaddr.Value, bool) {
	var address, last [16]byte
	before, after, hasGap := bytes.Cut(p, []byte("::"))
	head, headOK := parseGroups(&address, before, !hasGap, !hasGap && bits != noMask)
	tail, tailOK := parseGroups(&last, after, true, bits != noMask)
	copy(address[16-tail:], last[:tail])
	if bits == noMask {
		bits = 128
	}
	complete := hasGap && head+tail < 16 || !hasGap && head == 16
	return netaddr.Of(address[:], uint8(bits)), headOK && tailOK && complete
}

// parseGroups reads hexadecimal groups with colons between them, and returns the number of bytes. The groups at the end of
// an address may finish with an IPv4 address. Before a mask, PostgreSQL also lets them finish with a separator.
func parseGroups(dst *[16]byte, p []byte, atEnd, beforeMask bool) (n int, ok bool) {
	for len(p) > 0 {
		group, rest, more := bytes.Cut(p, []byte(":"))
		if atEnd && !more && n <= 12 && bytes.IndexByte(group, '.') >= 0 {
			return n + 4, parseEmbeddedV4(dst[n:n+4], group) && (beforeMask || group[len(group)-1] != '.')
		}
		endsEarly := more && len(rest) == 0 && !beforeMask
		if len(group) == 0 || len(group) > 4 || n == 16 || endsEarly {
			return n, false
		}
		digits := []byte("0000")
		copy(digits[4-len(group):], group)
		if _, err := hex.Decode(dst[n:], digits); err != nil {
			return n, false
		}
		n, p = n+2, rest
	}
	return n, true
}

// parseEmbeddedV4 reads the dotted end of an IPv6 address. As in PostgreSQL, an empty or missing octet is zero.
func parseEmbeddedV4(dst, p []byte) bool {
	for i := range dst {
		digits, rest, more := bytes.Cut(p, []byte("."))
		octet, ok := parseOctet(digits)
		if len(digits) > 0 && !ok || hasLeadingZero(digits) {
			return false
		}
		dst[i], p = byte(octet), rest
		if !more {
			return true
		}
	}
	return false
}
