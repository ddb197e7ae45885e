package duckfn

import (
	"strings"
	"testing"
)

func TestArrayText(t *testing.T) {
	for list, want := range map[string]string{
		`[ ]`: `{}`, `{1,2}`: `{1,2}`, `[0:0]={1}`: `[0:0]={1}`, `[1,,2]`: `{"1","","2"}`, `[[1], [a b ]]`: `{{"1"},{"a b"}}`,
		`['a, "b"', NULL, 'NULL', 'it\'s']`: `{"a, \"b\"",NULL,"NULL","it's"}`,
	} {
		if got, err := appendArrayText(nil, []byte(list)); string(got) != want || err != nil {
			t.Errorf("%s becomes %s with the error %v, want %s", list, got, err, want)
		}
	}
}

func FuzzArrayText(f *testing.F) {
	f.Add(`[1, 'a\'', ["b"], ]`)
	f.Add(`['a]`)
	f.Fuzz(func(t *testing.T, list string) {
		got, err := appendArrayText(nil, []byte(list))
		if err == nil && string(got) != list && (!strings.HasPrefix(string(got), "{") || !strings.HasSuffix(string(got), "}")) {
			t.Errorf("%q becomes %q", list, got)
		}
	})
}
