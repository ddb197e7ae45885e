package scalar_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func TestResolveErrors(t *testing.T) {
	for _, c := range []struct {
		name string
		args []arrow.DataType
		code sqlstate.Code
		text string
	}{
		{"uper", []arrow.DataType{catalog.Text}, sqlstate.UndefinedFunction, `"upper"`},
		{"upper", []arrow.DataType{catalog.Integer}, sqlstate.UndefinedFunction, "upper(integer)"},
		{"upper", nil, sqlstate.UndefinedFunction, "upper(text)"},
		{"+", []arrow.DataType{catalog.Boolean, catalog.Integer}, sqlstate.UndefinedFunction, "boolean + integer"},
		{"+", []arrow.DataType{catalog.Null, catalog.Null}, sqlstate.AmbiguousFunction, "not unique"},
	} {
		_, err := scalar.Resolve(c.name, c.args)
		if sqlstate.CodeOf(err) != c.code || !strings.Contains(err.Error(), c.text) {
			t.Errorf("%s: got %v", c.name, err)
		}
	}
	s, err := scalar.Resolve("mod", []arrow.DataType{catalog.SmallInt, catalog.BigInt})
	if err != nil || s.Name != "%" || !arrow.TypeEqual(s.Args[0], catalog.BigInt) || !s.Strict || s.Nullable(false, false) {
		t.Errorf("mod: %+v, %v", s, err)
	}
}

func TestDocs(t *testing.T) {
	for _, d := range scalar.FunctionDocs() {
		if d.Doc == "" || len(d.Signatures) == 0 {
			t.Errorf("function %s is not documented", d.Name)
		}
	}
	if !slices.Contains(scalar.Names(), "substr") {
		t.Error("aliases are not listed")
	}
}
