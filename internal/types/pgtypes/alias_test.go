package pgtypes

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/types/coltype"
)

func TestAliasesDifferOnlyInIdentity(t *testing.T) {
	seen := map[arrow.DataType]bool{arrow.PrimitiveTypes.Int64: true, arrow.BinaryTypes.String: true}
	for _, a := range aliases {
		if seen[a.dt] {
			t.Errorf("%s is the same instance as another type", a.name)
		}
		seen[a.dt] = true
		if plain := Plain(a.dt); !arrow.TypeEqual(a.dt, plain) || IsAlias(plain) {
			t.Errorf("the plain type of %s is %v", a.name, plain)
		}
		if found, _, _ := Find(OIDOf(a.dt)); found.Name != a.name {
			t.Errorf("%s has the identifier of %q", a.name, found.Name)
		}
	}
}

func TestOIDs(t *testing.T) {
	enum := coltype.NewEnum(5, "public", "mood", nil)
	for _, c := range []struct {
		dt   arrow.DataType
		want uint32
	}{
		{arrow.PrimitiveTypes.Int64, 0}, {&arrow.StringType{}, 0}, {Int2FromZero, 0}, {OIDsFromZero, 1028}, {OIDVector, 30},
		{arrow.ListOf(Name), 1003}, {enum, 16389}, {coltype.ArrayOf(enum, 2), Derived + 16389},
	} {
		if got := OIDOf(c.dt); got != c.want {
			t.Errorf("%v has the identifier %d, want %d", c.dt, got, c.want)
		}
	}
	if oid := ObjectOID(1 << 60); oid < FirstObject || oid >= Derived {
		t.Errorf("a large id has the identifier %d", oid)
	}
}
