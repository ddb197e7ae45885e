package pgdiff

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func TestAgree(t *testing.T) {
	value := func(v, typ string) outcome { return outcome{values: []string{v}, typ: typ} }
	for _, tc := range []struct {
		skein, pg outcome
		want      bool
	}{
		{value("1.50", ""), value("1.5", "numeric"), false},
		{value("1.50", ""), value("1.5", "text"), false},
		{value("9007199254740992", ""), value("9007199254740993", "bigint"), false},
		{value("0.30000000000000004", ""), value("0.3", "double precision"), true},
		{value(null, ""), value("", "text"), false},
		{value("1", ""), outcome{code: "22003"}, false},
		{outcome{code: "22008"}, outcome{code: "22003"}, true},
		{outcome{code: "42883"}, outcome{code: "22003"}, false},
		{outcome{code: "XX000"}, outcome{code: "XX000"}, false},
	} {
		if got := agree(tc.skein, tc.pg); got != tc.want {
			t.Errorf("agree(%v, %v) = %t", tc.skein, tc.pg, got)
		}
	}
}

func TestInternalErrorsAreNeverExplained(t *testing.T) {
	if why := explain("f(text)", "f('a')", outcome{code: "XX000"}, outcome{code: "42883"}, 17); why != "" {
		t.Errorf("explained as: %s", why)
	}
}

func TestFunctionForm(t *testing.T) {
	for signature, want := range map[string]string{
		"double precision * interval": ") * (", "- number": "- (", "concat(any, ...)": `"concat"(`, "pi()": `"pi"()`, "jsonb #> text[]": "::text[]",
	} {
		f, ok := functionForm(signature)
		if !ok || !strings.Contains(f.generate(rand.New(rand.NewPCG(1, 1))), want) {
			t.Errorf("%s generates no %s", signature, want)
		}
	}
	if _, ok := functionForm("f(polygon)"); ok {
		t.Error("a type without values was accepted")
	}
}
