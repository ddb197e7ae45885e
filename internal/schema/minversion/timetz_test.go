package minversion

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/types/coltype"
)

func TestTimeTZNeedsItsVersion(t *testing.T) {
	columns := []catalog.Column{{Name: "opens", Type: arrow.ListOf(coltype.TimeTZ)}}
	if got := Of([]*catalog.Table{{Columns: columns}}, nil); got != int(compat.TimesWithZone) {
		t.Errorf("a table needs version %d", got)
	}
	if got := Of(nil, []*catalog.Object{{Function: &catalog.Function{Params: columns}}}); got != int(compat.TimesWithZone) {
		t.Errorf("a function needs version %d", got)
	}
}
