package fingerprint

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
)

func TestFingerprintIsStableAcrossReleases(t *testing.T) {
	schema := arrow.NewSchema([]arrow.Field{{Name: "id", Type: arrow.Null}, {Name: "", Type: arrow.Null}, {Name: "größe", Type: arrow.Null}}, nil)
	if got := Of(schema); got != 0xa83391be50d0cec2 {
		t.Errorf("the fingerprint is %#x", got)
	}
}

func TestFingerprintDependsOnNamesAndTheirBounds(t *testing.T) {
	of := func(names ...string) uint64 {
		var fields []arrow.Field
		for _, n := range names {
			fields = append(fields, arrow.Field{Name: n, Type: catalog.BigInt})
		}
		return Of(arrow.NewSchema(fields, nil))
	}
	if of("a", "b") == of("b", "a") || of("ab", "c") == of("a", "bc") || of("a") == of("a", "") {
		t.Error("fingerprints")
	}
	if of() != 0xcbf29ce484222325 {
		t.Errorf("FNV-1a of nothing is %x", of())
	}
}
