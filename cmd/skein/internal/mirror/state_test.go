package mirror

import (
	"encoding/json"
	"os"
	"testing"
)

// contains reports whether a JSON value has all of another one.
func contains(got, want any) bool {
	switch want := want.(type) {
	case map[string]any:
		got, ok := got.(map[string]any)
		for key, value := range want {
			ok = ok && contains(got[key], value)
		}
		return ok
	case []any:
		got, ok := got.([]any)
		for i, value := range want {
			ok = ok && len(got) == len(want) && contains(got[i], value)
		}
		return ok
	}
	return got == want
}

// The fixture is a definition that release 0.3 has stored.
func TestStateFormat1(t *testing.T) {
	released, err := os.ReadFile("testdata/state-1.json")
	if err != nil {
		t.Fatal(err)
	}
	var s state
	if err := s.decode(released); err != nil || len(s.entries) == 0 || len(s.in(following)) != len(s.Selection.Tables) || s.NativeTypes {
		t.Fatalf("%+v, %v", s, err)
	}
	written, err := s.encode(1)
	var got, want any
	if err != nil || json.Unmarshal(written, &got) != nil || json.Unmarshal(released, &want) != nil || !contains(got, want) {
		t.Errorf("release 0.3 would read %s, %v", written, err)
	}
	if s.decode([]byte(`{"Version":3}`)) == nil {
		t.Error("a newer format is accepted")
	}
}
