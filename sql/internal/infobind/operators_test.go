package infobind

import (
	"testing"

	"skein/internal/types/pgtypes"
)

func TestOperatorsReadTheirOwnText(t *testing.T) {
	for _, o := range operators() {
		text := o.text(pgtypes.RegOperator)
		if found, err := findOperator(text, true); err != nil || found != o || o.oid == 0 {
			t.Errorf("%s of %+v finds %+v, %v", text, o, found, err)
		}
	}
}

func FuzzFindOperator(f *testing.F) {
	for _, seed := range []string{"=(int4, bigint)", "-(none,int)", "pg_catalog.?&(jsonb,text[])", "||/", "=(", "=(int;,)"} {
		f.Add(seed, true)
	}
	f.Fuzz(func(t *testing.T, text string, isSignature bool) {
		if o, err := findOperator(text, isSignature); err == nil && o.oid == 0 {
			t.Errorf("%q finds no operator, and is no error", text)
		}
	})
}
