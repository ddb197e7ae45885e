package hashindex

import (
	"testing"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
)

// The id names stored pages, which release 0.6 has written and may read again.
func TestOnlyAWideningChangesTheIDOfADecimalKey(t *testing.T) {
	released := xxhash.Sum64([]byte{1})
	for _, c := range []catalog.Column{
		{Type: catalog.Decimal(10, 2)},
		{Type: catalog.Decimal(30, 2)},
		{Type: catalog.Decimal(30, 2), WasShortDecimal: true},
	} {
		id := plainKey(&catalog.Table{Columns: []catalog.Column{c}}, []int{1}).ID
		if (id != released) != c.WasShortDecimal {
			t.Errorf("the id of %+v is %x, and was %x in release 0.6", c, id, released)
		}
	}
}
