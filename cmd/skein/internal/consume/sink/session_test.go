package sink

import (
	"strings"
	"testing"
	"unicode/utf8"

	"skein/internal/client"
)

func TestCompanionsOfLongNames(t *testing.T) {
	stem := "x" + strings.Repeat("é", 30)
	a, b := companion(client.Table{Name: stem + "a"}, offsetsPrefix, ""), companion(client.Table{Name: stem + "b"}, offsetsPrefix, "")
	if a == b || len(a.Name) > maxNameBytes || !utf8.ValidString(a.Name) {
		t.Errorf("%q and %q", a.Name, b.Name)
	}
}
