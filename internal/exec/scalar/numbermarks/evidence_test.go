package numbermarks

import (
	"strings"
	"testing"
)

func TestEvidenceOf(t *testing.T) {
	for want, texts := range map[Evidence]string{
		0:            "|17|1,234|1,234,567|1.|.|-|1.2.3|02.03.2024|a.123|1.234e5|1,2,3",
		ambiguous:    "1.234|-12.000| 123.456 |+1.000",
		decimalPoint: "1.5|0.125|1234.567|1,234.5|1,234.567|-1.2345",
		pointGroups:  "1.234.567|1.234,5|2,5|0,125|1234,567|1.234,567|-12.345.678,90",
	} {
		for text := range strings.SplitSeq(texts, "|") {
			if got := EvidenceOf([]byte(text)); got != want || want == ambiguous && !mayEndInGroup([]byte(text)) {
				t.Errorf("%q shows %b, want %b", text, got, want)
			}
		}
	}
}

func TestArePlain(t *testing.T) {
	for texts, want := range map[string]bool{
		"":                       true,
		"17|1.234|1.23|4.5":      true,
		"1234567.125||12345.678": true,
		"1|1.234.567|2":          false,
		"1|-1.234.567  ":         false,
		"1.5|2,5":                false,
	} {
		data, offsets := []byte(","), []int32{1} // The comma belongs to no text.
		for text := range strings.SplitSeq(texts, "|") {
			data = append(data, text...)
			offsets = append(offsets, int32(len(data)))
		}
		if got := arePlain(data, offsets); got != want {
			t.Errorf("arePlain(%q) = %t, want %t", texts, got, want)
		}
	}
}
