package simd

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestExpandRuns(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rand.Rand) {
		var lengths, values, want []int64
		for range 1 + r.IntN(30) {
			length, value := 1+r.IntN(1<<r.IntN(6)), 1+r.Int64N(1<<62)
			lengths, values, want = append(lengths, int64(length)), append(values, value), append(want, slices.Repeat([]int64{value}, length)...)
		}
		memory := make([]int64, len(want)+16)
		if out := memory[:len(want)]; !ExpandRuns(out, lengths, values) || !slices.Equal(out, want) {
			t.Fatalf("lengths %v give %v", lengths, out)
		}
		bad := &lengths[r.IntN(len(lengths))]
		*bad = []int64{0, -1, *bad - 1, *bad + 1, math.MaxInt64, math.MinInt64}[r.IntN(6)]
		if ExpandRuns(memory[:len(want)], lengths, values) || slices.Max(memory[len(want):]) != 0 {
			t.Fatalf("lengths %v are accepted for %d values, or overrun them", lengths, len(want))
		}
	})
}

func TestDecodeSymbols(t *testing.T) {
	var s Symbols
	var texts [Escape][]byte
	for code := range texts {
		for i := range s.Texts[code] {
			s.Texts[code][i] = uint64(4*code+i+1) * 0x9e3779b97f4a7c15
			texts[code] = binary.NativeEndian.AppendUint64(texts[code], s.Texts[code][i])
		}
		s.Lengths[code] = uint8(min(code%64, SymbolBytes))
	}
	bothWays(t, func(t *testing.T, r *rand.Rand) {
		var codes, want []byte
		var wantEnds []int32
		for range r.IntN(40) {
			if code := byte(r.IntN(Escape)); r.IntN(5) > 0 {
				codes, want = append(codes, code), append(want, texts[code][:s.Lengths[code]]...)
			} else {
				wantEnds = append(wantEnds, int32(len(want)))
				codes, want = append(codes, Escape, code|0xfc), append(want, code|0xfc)
			}
			wantEnds = append(wantEnds, int32(len(want)))
		}
		got, ends := make([]byte, len(want)+SymbolBytes+r.IntN(200)), make([]int32, len(codes)+1)
		if !s.Decode(got, codes, ends) || !bytes.HasPrefix(got, want) || !slices.Equal(ends, append(wantEnds, 0)) {
			t.Fatalf("codes %v give %v, ending at %v", codes, got, ends)
		}
		if clear(ends); !s.Measure(codes, ends) || !slices.Equal(ends, append(wantEnds, 0)) {
			t.Fatalf("codes %v are measured as %v", codes, ends)
		}
		if s.Decode(got, append(codes, Escape), ends) || s.Measure(append(codes, Escape), ends) {
			t.Fatalf("an escape after %v is accepted", codes)
		}
		clear(got)
		if room := r.IntN(len(want) + 1); s.Decode(got[:room], codes, ends) && room < len(want) || slices.Max(got[room:]) != 0 {
			t.Fatalf("%d bytes are written to %d", len(want), room)
		}
		checkDecodeText(t, &s, codes, want, r)
	})
}

func checkDecodeText(t *testing.T, s *Symbols, codes, want []byte, r *rand.Rand) {
	got := make([]byte, len(want)+SymbolBytes+r.IntN(200))
	if size, ok := s.DecodeText(got, codes); !ok || !bytes.Equal(got[:size], want) {
		t.Fatalf("codes %v give %v, want %v", codes, got[:size], want)
	}
	if _, ok := s.DecodeText(got, append(codes, Escape)); ok {
		t.Fatalf("an escape after %v is accepted", codes)
	}
	clear(got)
	room := r.IntN(len(want) + 1)
	if _, ok := s.DecodeText(got[:room], codes); ok && room < len(want) || slices.Max(got[room:]) != 0 {
		t.Fatalf("%d bytes are written to %d", len(want), room)
	}
}
