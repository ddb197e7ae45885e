package mirror

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"slices"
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
	if s.decode([]byte(`{"Version":5}`)) == nil {
		t.Error("a newer format is accepted")
	}
}

// The fixture has the definitions that release 0.4 has stored: the mirror's, the selection and two entries.
func TestStateFormat2(t *testing.T) {
	if s := readReleasedState(t, "testdata/state-2.jsonl"); len(s.in(following)) != 2 {
		t.Errorf("the entries are %v", s.entries)
	}
}

// Release 0.5 has stored this state while a truncated partition waited for its copy.
func TestStateFormat3(t *testing.T) {
	s := readReleasedState(t, "testdata/state-3.jsonl")
	waiting := s.in(copying)
	if s.Version != 3 || len(s.in(following)) != 1 || len(waiting) != 1 {
		t.Fatalf("the state is %+v", s)
	}
	kept := waiting[0].Retained
	if kept == nil || kept.Position < s.Origin || len(kept.Truncated) != 1 {
		t.Fatalf("the table retains %+v", kept)
	}
	if path := waiting[0].Table.path(kept.Truncated[0]); len(path) != 1 || path[0].Name != "public.p1" {
		t.Errorf("the truncated partition is %+v", path)
	}
}

// Release 0.6 has stored this state for tables with plain, wide and narrow numerics.
func TestStateFormat4(t *testing.T) {
	s := readReleasedState(t, "testdata/state-4.jsonl")
	if s.Version != 4 || !s.Selection.OwnScales || len(s.in(following)) != 2 {
		t.Fatalf("the state is %+v", s)
	}
	var numerics []string
	for _, c := range s.entries[0].Table.Columns {
		if c.Target.Numeric {
			numerics = append(numerics, c.Target.Name)
		}
	}
	if !slices.Equal(numerics, []string{"numeric", "numeric(50,10)"}) {
		t.Errorf("the numerics are %q", numerics)
	}
}

// readReleasedState decodes a fixture with two entries, and checks that encoding it again loses nothing.
func readReleasedState(t *testing.T, path string) *state {
	t.Helper()
	released, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	rows := bytes.Split(bytes.TrimSpace(released), []byte("\n"))
	s := state{entries: []*entry{{}, {}}}
	if err := s.decode(rows[0]); err != nil || !s.NativeTypes || s.Origin == 0 {
		t.Fatalf("%+v, %v", s, err)
	}
	for i, value := range []any{&s.header, &s.Selection, s.entries[0], s.entries[1]} {
		var got, want any
		err := errors.Join(json.Unmarshal(rows[i], value), json.Unmarshal(rows[i], &want))
		written, failed := json.Marshal(value)
		if err := errors.Join(err, failed, json.Unmarshal(written, &got)); err != nil || !contains(got, want) {
			t.Errorf("the release would read %s, %v", written, err)
		}
	}
	return &s
}
