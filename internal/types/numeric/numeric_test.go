package numeric

import (
	"bytes"
	"fmt"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"
)

func mustParse(t testing.TB, text string) Value {
	t.Helper()
	v, err := Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// draw favours the lengths at which the representation changes, and runs of zeros and nines.
func draw(t testing.TB, r *rand.Rand) Value {
	lengths := []int{0, 1, 2, 4, 17, 18, 19, 20, 31, 32, 37, 38, 39, 60}
	alphabet := []string{"0123456789", "9", "0001", "05"}[r.IntN(4)]
	digits := []byte{"+-"[r.IntN(2)], '0'}
	for range lengths[r.IntN(len(lengths))] {
		digits = append(digits, alphabet[r.IntN(len(alphabet))])
	}
	return mustParse(t, fmt.Sprintf("%se-%d", digits, lengths[r.IntN(len(lengths))]))
}

func rational(v Value) *big.Rat { return new(big.Rat).SetFrac(v.Big(), Pow10(v.Scale())) }

func TestArithmeticAgreesWithRationals(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		a, b := draw(t, r), draw(t, r)
		x, y := rational(a), rational(b)
		expect := func(op string, got Value, want *big.Rat, scale int) {
			text := want.FloatString(scale)
			if strings.Trim(text, "-0.") == "" {
				text = strings.TrimPrefix(text, "-")
			}
			if p := got.Append(nil); got.String() != text || !Valid(p) || Decode(p).String() != text {
				t.Fatalf("%s %s %s = %s, want %s", a, op, b, got, text)
			}
		}
		common := max(a.Scale(), b.Scale())
		expect("+", a.Plus(b), new(big.Rat).Add(x, y), common)
		expect("*", a.Times(b), new(big.Rat).Mul(x, y), a.Scale()+b.Scale())
		expect("at the scale of", a.Round(b.Scale(), HalfAway), x, b.Scale())
		places, _ := x.FloatPrec()
		expect("trimmed", a.Trim(), x, places)
		if !b.IsZero() {
			exact := new(big.Rat).Quo(x, y)
			quotient, _ := a.Div(b)
			expect("/", quotient, exact, QuotientScale(a, b))
			whole, rest := a.divMod(b)
			expect("div", whole, new(big.Rat).SetInt(new(big.Int).Quo(exact.Num(), exact.Denom())), 0)
			expect("%", whole.Times(b).Plus(rest), x, common)
		}
		got, _ := a.Float(64)
		if want, _ := x.Float64(); got != want || Compare(a.Append(nil), b.Append(nil)) != x.Cmp(y) {
			t.Fatalf("%s is the float %v, or compares wrongly with %s", a, got, b)
		}
	}
}

func TestKeysSortAsValuesDo(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	values := []Value{NaN(), Infinity(1), Infinity(-1), mustParse(t, "1e19"), mustParse(t, "-1e19")}
	for range 400 {
		v := draw(t, r)
		values = append(values, v, v.Round(KeyScale, Floor), v.Round(70, Floor))
	}
	var low, high [][]byte // followed by the least and the greatest tag of a composite key
	for _, v := range values {
		low, high = append(low, append(v.AppendKey(nil), 0)), append(high, append(v.AppendKey(nil), 2))
	}
	for i, a := range values {
		if back, rest, ok := CutKey(high[i]); !ok || len(rest) != 1 || back.String() != a.Trim().String() {
			t.Fatalf("the key of %s reads as %s", a, back)
		}
		for j, b := range values {
			if order := a.Cmp(b); bytes.Compare(low[i], low[j]) != order || order < 0 && bytes.Compare(high[i], low[j]) >= 0 {
				t.Fatalf("the keys of %s and %s are out of order", a, b)
			}
		}
	}
}

func TestStoredBytes(t *testing.T) {
	for text, want := range map[string]string{
		"10.50":  "1a04000000000008 8000000000000005b12aefafa8040000",
		"-1e-32": "2000ffffffffffffffffffffffffffffffff 7ffffffffffffffffffffffffffffffffefff0001eceff",
		"1e38":   "0000004b3b4ca85a86c47a098a224000000000 cb3b4ca85a86c47a098a224000000000fe001000273100",
		"NaN":    "02 cb3b4ca85a86c47a098a224000000002",
	} {
		v := mustParse(t, text)
		if got := fmt.Sprintf("%x %x", v.Append(nil), v.AppendKey(nil)); got != want {
			t.Errorf("%s is stored as %s, want %s", text, got, want)
		}
	}
}

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		" +1_000.50 ": "1000.50", "1.50e1": "15.0", "1E3": "1000", "-.0": "0.0", "5.": "5", "-0x_1F": "-31", "-INF": "-Infinity",
		"0e999999": "0", "1e131072": "overflows", "1e-16384": "overflows", "1e99999999999999999999": "overflows",
		"": "syntax", ".": "syntax", "1e": "syntax", "1__0": "syntax", "1_.0": "syntax", "-NaN": "syntax", "0x": "syntax", "1 2": "syntax",
	} {
		v, err := Parse([]byte(text))
		if err == nil && v.String() != want || err != nil && !strings.Contains(err.Error(), " "+want+" ") {
			t.Errorf("%q gives %s, %v; want %s", text, v, err, want)
		}
	}
	if large := mustParse(t, "9e131071"); large.Digits() != MaxWholeDigits {
		t.Errorf("the largest values have %d digits", large.Digits())
	} else if _, err := large.Add(large); err == nil {
		t.Error("a sum beyond the range succeeds")
	}
}

func TestSmallValuesAllocateNothing(t *testing.T) {
	text, buffer := []byte("1234.50"), make([]byte, 0, 256)
	if n := testing.AllocsPerRun(10, func() {
		v, _ := Parse(text)
		v, _ = v.Times(v).Plus(v).Div(FromInt64(7e9, 0))
		buffer = v.AppendKey(v.AppendText(v.Trim().Append(buffer[:0])))
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func FuzzDecoders(f *testing.F) {
	f.Add([]byte("-1_2.50e3"))
	f.Add(mustParse(f, "-1e40").AppendKey(nil))
	f.Fuzz(func(t *testing.T, p []byte) {
		parsed, _ := Parse(p)
		key, _, _ := CutKey(p)
		decoded, _ := Decode(p).Checked()
		for _, v := range []Value{parsed, key, decoded} {
			if back := mustParse(t, v.String()); !bytes.Equal(back.Append(nil), v.Append(nil)) {
				t.Errorf("%s reads back as %s", v, back)
			}
		}
	})
}
