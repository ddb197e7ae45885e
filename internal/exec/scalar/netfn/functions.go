package netfn

import (
	"math/bits"

	"skein/columnar"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

// MaskedText is the function behind the cast of an inet to text. Unlike the text that clients get, it always has the mask.
const MaskedText = "inet_text"

func init() {
	masked := safe(MaskedText, "An address with its mask.", textForm(inet, func(dst []byte, v value) []byte { return v.AppendText(dst, true) }))
	masked.Internal = true
	scalar.Register(masked,
		safe("abbrev", "The short text of an address or a network.",
			textForm(inet, func(dst []byte, v value) []byte { return v.AppendText(dst, false) }), textForm(cidr, appendAbbreviated)),
		safe("host", "The text of an address, without its mask.",
			textForm(inet, func(dst []byte, v value) []byte { return v.Host().AppendText(dst, false) })),
		safe("family", "4 for an IPv4 address, and 6 for an IPv6 address.", integerForm(value.Family)),
		safe("masklen", "The length of an address's mask, in bits.", integerForm(func(v value) uint8 { return v.Bits })),
		safe("network", "The network of an address, with the bits beyond the mask cleared.", unaryForm(cidr, value.Network)),
		safe("broadcast", "The last address of a network.", unaryForm(inet, value.Broadcast)),
		safe("netmask", "The mask of a network, as an address.", unaryForm(inet, func(v value) value { return hostMask(v).Not() })),
		safe("hostmask", "The bits beyond the mask of a network, as an address.", unaryForm(inet, hostMask)),
		safe("inet_same_family", "Whether two addresses are both IPv4 or both IPv6.", testForm(func(a, b value) bool { return a.V6 == b.V6 })),
		function("inet_merge", "The smallest network that contains two others.", sameFamilyForm(cidr, "merge", commonNetwork)),
		function("set_masklen", "Changes the length of the mask, to the longest for -1. A cidr loses the bits beyond it.",
			setMaskForm(inet), setMaskForm(cidr)),
	)
}

func hostMask(v value) value { return value{Bits: v.Bits, V6: v.V6}.Broadcast().Host() }

func commonNetwork(a, b value) value {
	common := bits.LeadingZeros64(a.Hi ^ b.Hi)
	if common == 64 {
		common += bits.LeadingZeros64(a.Lo ^ b.Lo)
	}
	return a.WithBits(min(a.Bits, b.Bits, uint8(common))).Network()
}

func setMaskForm(kind scalar.Kind) scalar.Overload {
	return addressForm(kind, func(args []*columnar.Vector, i int) (value, error) {
		switch v, length := at(args[0], i), scalar.IntArg(args[1], i); {
		case length == -1:
			return v.Host(), nil
		case length < 0 || length > int(v.MaxBits()):
			return v, sqlstate.New(sqlstate.InvalidParameter, "invalid mask length: %d", length).
				WithHint("The mask of an IPv%d address has 0 to %d bits.", v.Family(), v.MaxBits())
		case kind == cidr:
			return v.WithBits(uint8(length)).Network(), nil
		default:
			return v.WithBits(uint8(length)), nil
		}
	}, kind, scalar.Int4)
}
