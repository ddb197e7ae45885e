package casts

import (
	"net/netip"
	"testing"

	"skein/internal/base/netaddr"
)

// FuzzNetworkText checks that values survive their text and their stored form, and that the standard forms mean what they
// do to net/netip.
func FuzzNetworkText(f *testing.F) {
	for _, text := range []string{"10.1.2.3/8", "10/8", "0x0a0", "::/0", "::ffff:1.2.3.4/120", "1:2:3:4:5:6:7:8/128", "1::2:/128", "::1..3"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, parse := range []func([]byte) (netaddr.Value, error){ParseInet, parseCIDR} {
			v, err := parse([]byte(text))
			if err != nil {
				continue
			}
			if again, err := parse(v.AppendText(nil, false)); err != nil || again != v || netaddr.Decode(v.Append(nil)) != v {
				t.Fatalf("%v came back as %v, %v", v, again, err)
			}
		}
		if want, err := netip.ParsePrefix(text); err == nil {
			if v, err := ParseInet([]byte(text)); err != nil || v != netaddr.Of(want.Addr().AsSlice(), uint8(want.Bits())) {
				t.Fatalf("%v, %v, want %v", v, err, want)
			}
		}
	})
}

func TestNetworkTextDoesNotAllocate(t *testing.T) {
	dst := make([]byte, 0, 64)
	for _, text := range [][]byte{[]byte("10.1.2.3"), []byte("2001:db8::1.2.3.4/64")} {
		if n := testing.AllocsPerRun(5, func() {
			v, _ := ParseInet(text)
			v.AppendText(dst, true)
		}); n > 0 {
			t.Errorf("%s: %v allocations", text, n)
		}
	}
}
