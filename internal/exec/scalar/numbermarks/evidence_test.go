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
			if got := EvidenceOf([]byte(text)); got != want || isAmbiguous([]byte(text)) != (want == ambiguous) {
				t.Errorf("%q shows %b, want %b", text, got, want)
			}
		}
	}
}
