package vectortest

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/internal/types/coltype"
	"skein/internal/types/docpath"
	"skein/internal/types/numeric"
)

// Documents returns a jsonb vector of any texts. The empty one stands for NULL.
func Documents(texts ...string) *columnar.Vector {
	v := &columnar.Vector{Type: coltype.JSONB, Len: len(texts), Offsets: []int32{0}, Valid: columnar.NewBitmap(len(texts))}
	for row, text := range texts {
		v.Data = append(v.Data, text...)
		v.Offsets = append(v.Offsets, int32(len(v.Data)))
		if text == "" {
			columnar.ClearBit(v.Valid, row)
		}
	}
	return v
}

// OddDocuments are valid, and not in normal form.
var OddDocuments = []string{
	`{"n":1}`, ` {"n": 1} `, `{"n":  1}`, `{"s": "x", "n": 2}`, `{"n": 1, "n": 2}`, `{"n": 1, "o": {"a": 1, "a": 2}}`, `{"\u006e": 3}`,
	`{"n": 1, "q": 1, "q": 2}`, `{"s": "\u0041\/"}`, `{"": 1, "": 2}`, `{"n": 1 }`, `{ }`, ` 5`, `{"n": 1e3, "o": [1,2]}`,
	`{"n": -0, "o": -0.0}`, `{"n": 1, "zzz": 1, "o": 2}`, `{"o": ` + strings.Repeat(`[`, 200) + strings.Repeat(`]`, 200) + `}`,
}

var (
	documentKeys = []string{"a", "", "a.b", "q\"\n", "é", "b"}
	jsonValues   = strings.Fields(`null true false 0 -7 1.50 1.5 -0.001 0.0 99999999999999.9 0.30000000000000004 9007199254740993
		9223372036854775807 -9223372036854775808 9223372036854775808 18446744073709551617
		"" "x" "12" "a\"\\\n\u0001é" [] [1,{"a":"]"}] {}`)
)

func randomValue(rng *rand.Rand, depth int) string {
	if depth == 0 || rng.IntN(2) == 0 {
		return jsonValues[rng.IntN(len(jsonValues))]
	}
	var members []string
	for range rng.IntN(4) {
		members = append(members, strconv.Quote(randomKey(rng))+":"+randomValue(rng, depth-1))
	}
	return "{" + strings.Join(members, ",") + "}"
}

func randomKey(rng *rand.Rand) string {
	if rng.IntN(6) == 0 {
		return strconv.FormatInt(rng.Int64N(1+rng.Int64N(1500)), 36)
	}
	return documentKeys[rng.IntN(1+rng.IntN(len(documentKeys)))]
}

// RandomDocuments returns objects with regular, sparse and mixed paths. The key n has the row. With odd, some are other
// values, NULL, or not in normal form.
func RandomDocuments(t testing.TB, rng *rand.Rand, rows int, odd bool) *columnar.Vector {
	var parser jsondoc.Parser
	texts := make([]string, rows)
	for row := range texts {
		text := fmt.Sprintf(`{"n":%d,"s":"v%d","d":%d.%02d,"o":%s,%q:1`,
			row, rng.IntN(9), row, rng.IntN(100), randomValue(rng, 3), "k"+randomKey(rng))
		if rng.IntN(3) == 0 {
			text += fmt.Sprintf(`,"w":"w%d","c":"same","u":"%s%x"`, row/500, strings.Repeat("long ", 12), rng.Int())
		}
		if row > rows/2 {
			text += fmt.Sprintf(`,"late":%v`, float64(row)/4)
		}
		if text += "}"; odd && rng.IntN(9) == 0 {
			text = randomValue(rng, 2)
		}
		normal, err := parser.Normalize(nil, []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		texts[row] = string(normal)
		if odd && rng.IntN(9) == 0 {
			texts[row] = strings.Repeat(OddDocuments[rng.IntN(len(OddDocuments))], rng.IntN(2))
		}
	}
	return Documents(texts...)
}

// RandomPath returns a path of column 0 that RandomDocuments may have.
func RandomPath(rng *rand.Rand) docpath.Path {
	p := docpath.Path{Kinds: docpath.Any, As: docpath.Form(rng.IntN(2 + rng.IntN(2)*int(docpath.AsNumeric-1)))}
	if rng.IntN(3) == 0 {
		p.Kinds = docpath.Kinds(rng.Uint32())
	}
	switch rng.IntN(8) {
	case 0:
	case 1, 2, 3:
		p.Keys = []string{"o", randomKey(rng), randomKey(rng)}[:1+rng.IntN(3)]
	default:
		p.Keys = []string{[]string{"n", "s", "d", "w", "c", "u", "late", "k7", "absent"}[rng.IntN(9)]}
	}
	return p
}

// PathOf computes the column of a path with the standard library.
func PathOf(t testing.TB, p docpath.Path, documents *columnar.Vector) *columnar.Vector {
	b, err := columnar.NewBuilder(p.Type())
	for row := 0; row < documents.Len && err == nil; row++ {
		text := documents.BytesAt(row)
		for _, key := range p.Keys {
			var members map[string]json.RawMessage
			_ = json.Unmarshal(text, &members) // Other values have no members.
			text = members[key]
		}
		switch value := strings.TrimSpace(string(text)); {
		case documents.IsNull(row) || value == "" || kindOf(value)&p.Selected() == 0:
			b.AppendNull()
		case p.As == docpath.AsJSON && p.Kinds == docpath.Any:
			err = b.AppendBytes(text)
		default:
			err = appendAs(b, p.As, value)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return b.Finish()
}

var (
	decimal, negativeZero = regexp.MustCompile(`^-?[0-9.]{3,16}$`), regexp.MustCompile(`^-[0.]*$`)
	kindsByFirst          = map[byte]docpath.Kinds{
		'n': docpath.Null, 't': docpath.Boolean, 'f': docpath.Boolean, '"': docpath.String, '[': docpath.Array, '{': docpath.Object,
	}
)

func kindOf(value string) docpath.Kinds {
	switch _, err := strconv.ParseInt(value, 10, 64); {
	case kindsByFirst[value[0]] != 0:
		return kindsByFirst[value[0]]
	case negativeZero.MatchString(value):
	case err == nil:
		return docpath.Integer
	case decimal.MatchString(value):
		return docpath.Decimal
	}
	return docpath.LongNumber
}

func appendAs(b *columnar.Builder, form docpath.Form, value string) (err error) {
	switch form {
	case docpath.AsBigInt:
		n, err := strconv.ParseInt(value, 10, 64)
		columnar.AppendFixed(b, n)
		return err
	case docpath.AsDouble:
		x, err := strconv.ParseFloat(value, 64)
		columnar.AppendFixed(b, x)
		return err
	case docpath.AsBool, docpath.AsPresence:
		columnar.AppendFixed(b, value == "true" || form == docpath.AsPresence)
		return nil
	case docpath.AsNumeric:
		n, err := numeric.Parse([]byte(value))
		return errors.Join(err, b.AppendBytes(n.Append(nil)))
	}
	if form == docpath.AsText && value[0] == '"' {
		err = json.Unmarshal([]byte(value), &value)
	}
	return errors.Join(err, b.AppendBytes([]byte(value)))
}
