package render

import (
	"errors"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/google/go-cmp/cmp"

	"skein/internal/files/writer"
)

const hint = `Try \x.`

// batchOf returns rows of strings and ints. The first row decides the types, and all rows appear the given times.
func batchOf(names []string, times int, rows ...[]any) arrow.RecordBatch {
	fields := make([]arrow.Field, len(names))
	for i, name := range names {
		fields[i] = arrow.Field{Name: name, Type: arrow.BinaryTypes.String}
		if _, isInt := rows[0][i].(int); isInt {
			fields[i].Type = arrow.PrimitiveTypes.Int64
		}
	}
	b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema(fields, nil))
	for _, row := range slices.Repeat(rows, times) {
		for i, value := range row {
			switch value := value.(type) {
			case int:
				b.Field(i).(*array.Int64Builder).Append(int64(value))
			case string:
				b.Field(i).(*array.StringBuilder).Append(value)
			}
		}
	}
	return b.NewRecordBatch()
}

func fixed(fit Fit) func() Fit { return func() Fit { return fit } }

func printFitted(t *testing.T, f Format, fit Fit, batches ...arrow.RecordBatch) string {
	t.Helper()
	var out strings.Builder
	fit.Hint = hint
	_, err := WriteFitted(&out, writer.Options{Format: f}, fixed(fit), batches[0].Schema(), func() (b arrow.RecordBatch, _ error) {
		if len(batches) > 0 {
			b, batches = batches[0], batches[1:]
		}
		return b, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestFittedTables(t *testing.T) {
	const note = "Ringed on the salt marsh at dawn"
	wide := batchOf([]string{"id", "note", "a", "b", "c", "mass"}, 1, []any{1, note, note, note, note, 2418})
	for _, tc := range []struct {
		name  string
		fit   Fit
		batch arrow.RecordBatch
		want  string
	}{
		{"hidden columns", Fit{Width: 36}, wide, `
┌────┬──────────────────┬───┬──────┐
│ id │ note             │ … │ mass │
├────┼──────────────────┼───┼──────┤
│  1 │ Ringed on the s… │ … │ 2418 │
└────┴──────────────────┴───┴──────┘
3 of 6 columns shown, long values
cut. Try \x.
`},
		{"few rows", Fit{Width: 24}, batchOf([]string{"id", "note"}, 1, []any{1, note + "\nAgain"}), `
┌────┬─────────────────┐
│ id │ note            │
├────┼─────────────────┤
│  1 │ Ringed on the  ↵│
│    │ salt marsh at  ↵│
│    │ dawn            │
│    │ Again           │
└────┴─────────────────┘
`},
		{"one huge value", Fit{Width: 24}, batchOf([]string{"v"}, 1, []any{strings.Repeat("x", 1<<20) + "\nshort"}), `
┌──────────────────────┐
│ v                    │
├──────────────────────┤
│ xxxxxxxxxxxxxxxxxxx… │
│ short                │
└──────────────────────┘
Long values cut. Try \x.
`},
		{"indented plan", Fit{Width: 28, Wrap: true}, batchOf([]string{"plan"}, 1, []any{"  Scan geese [tag, name, species]"}), `
┌──────────────────────────┐
│ plan                     │
├──────────────────────────┤
│   Scan geese [tag,      ↵│
│       name, species]     │
└──────────────────────────┘
`},
		{"numbers", Fit{Width: 20}, batchOf([]string{"n", "note"}, 1, []any{1234567890123, note}, []any{12, note}), `
┌──────────────┬───┐
│            n │ … │
├──────────────┼───┤
│ 123456789012↵│ … │
│            3 │   │
│           12 │ … │
└──────────────┴───┘
1 of 2 columns
shown. Try \x.
`},
		{"many numbers", Fit{Width: 20}, batchOf([]string{"n", "note"}, smallRows+1, []any{1234567890123, note}), `
┌──────────────┬───┐
│            n │ … │
├──────────────┼───┤
` + strings.Repeat("│            … │ … │\n", smallRows+1) + `└──────────────┴───┘
1 of 2 columns
shown, long values
cut. Try \x.
`},
		{"no rows", Fit{Width: 20}, batchOf([]string{note}, 0, []any{""}), `
┌──────────────────┐
│ Ringed on the   ↵│
│ salt marsh at   ↵│
│ dawn             │
├──────────────────┤
└──────────────────┘
`},
		{"no room", Fit{Width: 8}, wide, "\n0 of 6\ncolumns\nshown.\nTry \\x.\n"},
		{"no columns", Fit{Width: 20}, batchOf(nil, 0), "\n"},
	} {
		if diff := cmp.Diff(tc.want[1:], printFitted(t, Table, tc.fit, tc.batch)); diff != "" {
			t.Errorf("%s: %s", tc.name, diff)
		}
	}
}

func TestTruncateKeepsCharactersWhole(t *testing.T) {
	const family = "👨\u200d👩\u200d👧"
	accents := "e" + strings.Repeat("\u0301", 100)
	for _, tc := range []struct {
		line  string
		width int
		want  string
	}{
		{"雁雁雁雁", 6, "雁雁…"},
		{"a" + accents + "bcd", 3, "a" + accents + "…"},
		{"a" + family + "bc", 6, "a…"},
		{"a" + family + "bc", 8, "a" + family + "…"},
		{"🇳🇴🇸🇪🇩🇰", 4, "🇳🇴…"},
		{"❤\ufe0f❤\ufe0f❤\ufe0f", 4, "❤\ufe0f…"},
		{`ab\x1Bcd`, 6, "ab…"},
		{`ab\x1Bcd`, 7, `ab\x1B…`},
		{`ab\u202Ecd`, 8, "ab…"},
		{`ab\rcd`, 4, "ab…"},
		{"abc", 1, "…"},
	} {
		if got := truncate(tc.line, tc.width); got != tc.want {
			t.Errorf("%q in %d is %q, want %q", tc.line, tc.width, got, tc.want)
		}
	}
}

func TestFitChangesOnlyTables(t *testing.T) {
	b := everyType()
	for _, f := range []Format{Expanded, Markdown, CSV, writer.JSON, writer.Arrow} {
		if printFitted(t, f, Fit{Width: 20}, b) != print(t, f, b) {
			t.Errorf("%s is fitted", f)
		}
	}
	for _, width := range []int{0, 1000} {
		if diff := cmp.Diff(print(t, Table, b), printFitted(t, Table, Fit{Width: width}, b)); diff != "" {
			t.Errorf("width %d: %s", width, diff)
		}
	}
}

func TestLaterRowsAreWider(t *testing.T) {
	names := []string{"n", "note"}
	long := batchOf(names, 1, []any{1234567890, strings.Repeat("x", 100)})
	for shortRows, pages := range map[int]int{smallRows: 1, pageRows: 2} {
		got := printFitted(t, Table, Fit{Width: 30}, batchOf(names, shortRows, []any{1, "a"}), long)
		const end = "│ 1234567890 │ xxxxxxxxxxxx… │\n└────────────┴───────────────┘\nLong values cut. " + hint + "\n"
		if widestLine(got) != 30 || strings.Count(got, "┌") != pages || !strings.HasSuffix(got, end) {
			t.Errorf("after %d rows, the table ends with\n%s", shortRows, got[len(got)-400:])
		}
	}
}

func TestResizeWhileRowsArrive(t *testing.T) {
	b := batchOf([]string{"note"}, 1, []any{strings.Repeat("x", 100)})
	for _, tc := range []struct{ before, after, want int }{{80, 30, 30}, {30, 80, 80}, {30, 0, 30}} {
		width, next := tc.before, once(b)
		var out strings.Builder
		_, err := WriteFitted(&out, writer.Options{Format: Table}, func() Fit { return Fit{Width: width} }, b.Schema(), func() (arrow.RecordBatch, error) {
			width = tc.after
			return next()
		})
		if err != nil || widestLine(out.String()) != tc.want {
			t.Errorf("%+v: error %v, output\n%s", tc, err, out.String())
		}
	}
}

func TestFittedRowsBeforeAnError(t *testing.T) {
	b, boom := batchOf([]string{"n"}, 1, []any{42}), errors.New("boom")
	first := once(b)
	var out strings.Builder
	_, err := WriteFitted(&out, writer.Options{Format: Table}, fixed(Fit{Width: 20}), b.Schema(), func() (arrow.RecordBatch, error) {
		if b, _ := first(); b != nil {
			return b, nil
		}
		return nil, boom
	})
	if !errors.Is(err, boom) || !strings.Contains(out.String(), "│ 42 │") {
		t.Errorf("error %v, output %q", err, out.String())
	}
}

// randomText returns text without the digit 7, of which randomBatch makes its numbers.
func randomText(r *rand.Rand) string {
	pieces := []string{"a", "goose", "a b", "a,b", "雁", "e\u0301", "🪿", "👨\u200d👩\u200d👧", "🇳🇴", "a\nb", "a\tb", "\x1b[31m", "\u202e", "\xff"}
	var b strings.Builder
	for range r.IntN(1 << r.IntN(6)) {
		b.WriteString(pieces[r.IntN(len(pieces))])
	}
	return b.String()
}

// randomBatch returns a batch whose numbers are sevens between two nines.
func randomBatch(r *rand.Rand) arrow.RecordBatch {
	names, rows := make([]string, 1+r.IntN(1<<r.IntN(9))), make([][]any, 1+r.IntN(smallRows+3))
	for i := range names {
		names[i] = "c" + randomText(r)
		isNumber := r.IntN(3) == 0
		for n := range rows {
			var value any = randomText(r)
			if isNumber {
				value, _ = strconv.Atoi("9" + strings.Repeat("7", r.IntN(16)) + "9")
			}
			rows[n] = append(rows[n], value)
		}
	}
	return batchOf(names, min(r.IntN(10), 1), rows...)
}

// cutNumber matches the start of a number of randomBatch that neither ends nor continues below.
var cutNumber = regexp.MustCompile(`7[ …]`)

func TestRandomTablesFit(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		b, fit := randomBatch(r), Fit{Width: 1 + r.IntN(1<<(3+r.IntN(6))), Wrap: r.IntN(4) == 0}
		got, unfitted := printFitted(t, Table, fit, b), print(t, Table, b)
		table, footer, _ := strings.Cut(got, "┘\n")
		hasTable := strings.HasPrefix(got, "┌")
		var fault string
		switch {
		case widestLine(got) > fit.Width:
			fault = "a line is too wide"
		case !utf8.ValidString(got):
			fault = "a character is split"
		case widestLine(unfitted) <= fit.Width && got != unfitted:
			fault = "a table that fits has changed"
		case !hasTable:
		case !isRectangle(table + "┘"):
			fault = "the borders are not aligned"
		case strings.Contains(table, ellipsis) != (footer != ""):
			fault = "the footer and the marks disagree"
		case cutNumber.MatchString(table):
			fault = "a number is cut"
		}
		if fault != "" {
			t.Fatalf("seed %d, %+v: %s\n%s", seed, fit, fault, got)
		}
	}
}

func isRectangle(text string) bool {
	width := widestLine(text)
	return !slices.ContainsFunc(strings.Split(text, "\n"), func(line string) bool { return displayWidth(line) != width })
}

func TestRandomLinesWrapWithoutLoss(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		line, width := EscapeName(randomText(r)), 6+r.IntN(30)
		parts, whole := wrap(line, width)
		if !whole || strings.Join(parts, "") != line || widestLine(strings.Join(parts, "\n")) > width {
			t.Fatalf("seed %d: %q in %d is %q", seed, line, width, parts)
		}
	}
}
