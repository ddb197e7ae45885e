package sink

import (
	"strings"
	"testing"
	"unicode/utf8"

	"skein/internal/base/consumername"
	"skein/internal/cli/client"
)

func TestCompanionsOfLongNames(t *testing.T) {
	stem := "x" + strings.Repeat("é", 30)
	a, b := companion(client.Table{Name: stem + "a"}, consumername.OffsetsPrefix, ""), companion(client.Table{Name: stem + "b"}, consumername.OffsetsPrefix, "")
	if a == b || len(a.Name) > consumername.MaxBytes || !utf8.ValidString(a.Name) {
		t.Errorf("%q and %q", a.Name, b.Name)
	}
}
