package consume

import "testing"

func FuzzParseSeek(f *testing.F) {
	for _, text := range []string{"", "stored", "0=1, 1=2", "0=-1", "2147483648=0", "0=9223372036854775808", "2026-01-31T12:00:00Z"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		target, err := parseSeek(text)
		if err == nil && target.kind == seekOffsets && len(target.positions) == 0 {
			t.Error("no offsets")
		}
		for p, at := range target.positions {
			if p < 0 || at.Offset < 0 { // Negative offsets have special meanings in Kafka.
				t.Errorf("partition %d, offset %d", p, at.Offset)
			}
		}
	})
}
