package textrows

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func scanJSON(text string, form JSONForm) (rows []string, _ error) {
	s := NewJSON(strings.NewReader(text), form, 1, DefaultMaxRow)
	for b := new(Block); ; {
		if more, err := s.Next(b); !more {
			return rows, err
		}
		if len(b.Bad) > 0 {
			return rows, b.Bad[0].Err
		}
		for _, r := range b.Rows {
			rows = append(rows, string(b.Raw(r)))
		}
	}
}

// The padding moves the end of the first block through values of each kind.
func TestValuesAcrossBlocks(t *testing.T) {
	values := []string{`12345`, `"a\\\"],"`, `[1,["]"]]`, `null`, `{"a":"}"}`}
	for shift := range 50 {
		want := append([]string{fmt.Sprintf(`"%*s"`, blockBytes-shift, "")}, values...)
		for form, text := range map[JSONForm]string{Array: "[" + strings.Join(want, ", ") + "]", Values: strings.Join(want, " ")} {
			if got, err := scanJSON(text, form); err != nil || !slices.Equal(got, want) {
				t.Fatalf("%s, shifted by %d: got %.20q, %v", form, shift, got, err)
			}
		}
	}
}

// FuzzArray checks that the rows of a valid array are its elements.
func FuzzArray(f *testing.F) {
	for _, seed := range []string{`[]`, ` [1 ,"a\"",[[]],{"a":[1]},null]`, `[1,,2]`, `[1]x`, `["`, `[}`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		DetectValueForm([]byte(text))
		got, err := scanJSON(text, Array)
		var want []json.RawMessage
		if !StartsWithArray([]byte(text)) || json.Unmarshal([]byte(text), &want) != nil || strings.ToValidUTF8(text, "") != text {
			return
		}
		if err != nil || !slices.EqualFunc(got, want, func(row string, element json.RawMessage) bool { return row == string(element) }) {
			t.Fatalf("got %q, %v", got, err)
		}
	})
}
