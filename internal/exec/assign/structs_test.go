package assign

import (
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/catalog"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/vectest"
)

func TestStructsKeepTheirFieldNames(t *testing.T) {
	lat, lon := arrow.Field{Name: "lat", Type: catalog.BigInt, Nullable: true}, arrow.Field{Name: "lon", Type: catalog.BigInt, Nullable: true}
	from := arrow.StructOf(lon, lat)
	sent, _, err := array.FromJSON(memory.DefaultAllocator, from, strings.NewReader(`[{"lon": 12, "lat": 42}]`))
	if err != nil {
		t.Fatal(err)
	}
	defer sent.Release()
	toText := func(to arrow.DataType) string {
		v := vectest.Must(vectest.Must(NewCast("pos", from, to, "")).Apply(vectest.Must(Import(sent, from)), nil))
		if to.ID() == arrow.STRUCT {
			v = v.Children[0]
		}
		text, _ := casts.FormatValue(nil, v, 0)
		return strings.ReplaceAll(string(text), " ", "")
	}
	if got := toText(arrow.StructOf(lat, lon)); got != "42" {
		t.Errorf("lat is %s", got)
	}
	if got := toText(catalog.Text); got != `{"lon":12,"lat":42}` {
		t.Errorf("the text is %s", got)
	}
}
