package jsondoc

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

var scanSamples = []string{
	`{"time":"2025-03-01 00:00:01","a":[1,-0.5e+3,true,false,null,[],{}],"b":{"c":{"d":"x \"y\" \\"}},"a":0}`,
	" [ { \"k\\u00e9y\" : \"\\ud800\\/\\b\" ,\r\n\t\"\" : [ 10 , 2E7 ] } , \"é\x7f\xff#!] \" ] ",
	`"12345678"`, `-0`, strings.Repeat(`[{"a":`, scanDepth/2) + "1" + strings.Repeat("}]", scanDepth/2),
}

// checkScan holds the scanner equal to the decoder.
func checkScan(t *testing.T, text []byte, levels int) {
	var fast, general Parser
	accepted, err := fast.scan(text, levels), general.decode(text, levels)
	switch {
	case accepted && err != nil:
		t.Fatalf("the scanner accepts %q: %v", text, err)
	case accepted && !slices.Equal(fast.nodes, general.nodes):
		t.Fatalf("%d levels of %q have the nodes %v, want %v", levels, text, fast.nodes, general.nodes)
	case !accepted && err == nil && strings.Count(string(text), "[")+strings.Count(string(text), "{") <= scanDepth:
		t.Fatalf("the scanner refuses %q", text)
	}
}

func TestScanEqualsDecoderOnDamagedText(t *testing.T) {
	const alphabet = "\"\\{}[],: \n\x00\x1f!#0123456789.eE+-utfn\xa2\xdc"
	r := rand.New(rand.NewPCG(1, 2))
	for range 30000 {
		text := []byte(scanSamples[r.IntN(len(scanSamples))])
		for range r.IntN(3) {
			at := r.IntN(len(text) + 1)
			text = slices.Replace(text, at, min(len(text), at+r.IntN(3)), []byte{alphabet[r.IntN(len(alphabet))]}[:r.IntN(2)]...)
		}
		if r.IntN(8) == 0 {
			text = text[:r.IntN(len(text)+1)]
		}
		checkScan(t, slices.Clip(text), []int{0, 1, 2, MaxDepth + 1}[r.IntN(4)])
	}
}

func FuzzScan(f *testing.F) {
	for i, s := range scanSamples {
		f.Add([]byte(s), uint8(i))
	}
	f.Fuzz(func(t *testing.T, text []byte, levels uint8) { checkScan(t, text, int(levels)) })
}
