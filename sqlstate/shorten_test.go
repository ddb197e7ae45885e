package sqlstate

import (
	"strings"
	"testing"
)

func TestMessagesShortenVeryLongTexts(t *testing.T) {
	long, kept := "a"+strings.Repeat("é", maxQuotedBytes), strings.Repeat("b", maxQuotedBytes)
	short := `"a` + strings.Repeat("é", keptBytes/2-1) + `..."`
	if got := New(InvalidText, "%q %q %s", long, []byte(long), kept).Message; got != short+" "+short+" "+kept {
		t.Errorf("the message has %d bytes: %.40s", len(got), got)
	}
}
