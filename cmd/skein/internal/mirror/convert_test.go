package mirror

import (
	"math/big"
	"slices"
	"testing"
)

func FuzzRound(f *testing.F) {
	for _, seed := range []string{"0.333", "-0.004", "-0.005", "99.995", "9.5", "12", "NaN"} {
		f.Add(seed, uint8(2))
		f.Add(seed, uint8(0))
	}
	f.Fuzz(func(t *testing.T, text string, places uint8) {
		rounded := round(text, int(places))
		if !plainNumber.MatchString(text) {
			return
		}
		value, _ := new(big.Rat).SetString(text)
		want, _ := new(big.Rat).SetString(value.FloatString(int(places)))
		if got, ok := new(big.Rat).SetString(rounded); !ok || got.Cmp(want) != 0 || want.Sign() == 0 && value.Sign() != 0 && rounded[0] == '-' {
			t.Errorf("%s to %d places is %s", text, places, rounded)
		}
	})
}

func TestConvertArrays(t *testing.T) {
	for target, texts := range map[sqlType][2]string{
		{Trimmed: true}:           {`{"a  ",NULL,"NULL ","   ","\\ ",abc}`, `{"a",NULL,"NULL","","\\",abc}`},
		{Rounded: true, Scale: 1}: {`{{0.25,NULL},{-9.99,3}}`, `{{0.3,NULL},{-10.0,3}}`},
	} {
		if got := (&column{Arrays: 1, Target: target}).convert(cell{texts[0], present}).text; got != texts[1] {
			t.Errorf("%s gives %s, want %s", texts[0], got, texts[1])
		}
	}
}

func TestAddedLabels(t *testing.T) {
	got, labels := addedLabels([]string{"b", "gone", "d"}, []string{"a", "b", "c", "d", "e"})
	if want := []string{"ADD VALUE 'a' BEFORE 'b'", "ADD VALUE 'c' AFTER 'b'", "ADD VALUE 'e' AFTER 'd'"}; slices.Index(labels, "gone") != 3 || !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if _, labels := addedLabels([]string{"a", "b"}, []string{"b", "a"}); labels != nil {
		t.Error("another order is accepted")
	}
}
