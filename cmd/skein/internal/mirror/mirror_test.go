package mirror

import (
	"maps"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func FuzzNames(f *testing.F) {
	f.Add(`A, s.b,"x,"".y"`)
	f.Add(`a..b,"`)
	f.Add(`*, s.*,"*",*.a`)
	f.Fuzz(func(t *testing.T, list string) {
		names, err := parseNames("--tables", []string{list}, 2)
		if err != nil {
			return
		}
		if again, err := parseNames("--tables", []string{strings.Join(names, ",")}, 2); err != nil || !slices.Equal(names, again) {
			t.Errorf("%q gives %q, and that gives %q, %v", list, names, again, err)
		}
	})
}

var plainNumber = regexp.MustCompile(`^-?\d{1,60}(\.\d{1,60})?$`)

// FuzzNumbers compares the check of decimals with exact arithmetic.
func FuzzNumbers(f *testing.F) {
	for _, seed := range []string{"999.99", "-1000", "0.001", "1.2300", "100", "-0.5", "NaN", "{1,NULL}"} {
		f.Add(seed)
	}
	c := &column{Target: sqlType{Precision: 5, Scale: 2}}
	f.Fuzz(func(t *testing.T, text string) {
		err, canonical := c.check(&table{}, text), c.canonical(text)
		if !plainNumber.MatchString(text) {
			return
		}
		value, _ := new(big.Rat).SetString(text)
		if same, ok := new(big.Rat).SetString(canonical); !ok || same.Cmp(value) != 0 {
			t.Errorf("%s is spelled %s", text, canonical)
		}
		cents := value.Abs(value.Mul(value, big.NewRat(100, 1)))
		if fits := cents.IsInt() && cents.Cmp(big.NewRat(100_000, 1)) < 0; fits != (err == nil) {
			t.Errorf("%s: %v", text, err)
		}
	})
}

// TestNetEffect applies random changes one by one, and as one batch.
func TestNetEffect(t *testing.T) {
	keys := rapid.SampledFrom([]string{"a", "b", "c", "d"})
	rapid.Check(t, func(t *rapid.T) {
		stored := map[string]string{"a": "old a", "b": "old b"}
		want := maps.Clone(stored)
		c := newChanges(&table{Columns: []column{{Name: "k"}, {Name: "v"}}, PrimaryKey: []string{"k"}})
		for step := range rapid.IntRange(0, 30).Draw(t, "steps") {
			from, to, value := keys.Draw(t, "from"), keys.Draw(t, "to"), cell{strconv.Itoa(step), present}
			old := row{{from, present}, {}}
			switch action := rapid.IntRange(0, 9).Draw(t, "action"); {
			case action == 9:
				c.truncate()
				clear(want)
			case want[from] == "":
				c.insert(row{{from, present}, value})
				want[from] = value.text
			case action > 6 || to != from && want[to] != "":
				c.delete(old)
				delete(want, from)
			default:
				text := value.text
				if action > 1 {
					value, text = cell{kind: unchanged}, want[from]
				}
				if to == from {
					old = nil
				}
				c.update(old, row{{to, present}, value})
				delete(want, from)
				want[to] = text
			}
		}
		got := maps.Clone(stored)
		if c.truncated {
			clear(got)
		}
		for _, key := range c.deleted {
			if got[key[0].text] == "" {
				t.Fatalf("%v is deleted but not stored", key)
			}
			delete(got, key[0].text)
		}
		for _, p := range c.rows {
			key := p.values[0].text
			if got[key] != "" || p.count != 1 {
				t.Fatalf("%s is inserted twice", key)
			}
			if got[key] = p.values[1].text; p.origin != nil {
				got[key] = stored[p.origin[0].text]
			}
		}
		if !maps.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}
