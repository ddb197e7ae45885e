package csvsniff

import (
	"iter"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"skein/internal/files/textcol"
)

// commonNames are words that name columns much more often than they are values.
var commonNames = wordSet(`id no nr key index code name title label type kind category class group status state description
	comment comments note notes text value amount price cost total count quantity qty size weight age gender sex date time
	timestamp year month week day country region city town area location place address street zip email mail phone url
	user username customer company product item sku order department role language color colour currency unit source
	field column word term tag tags path file author subject question answer version indicator series variable
	firstname lastname surname nom ville pays nombre ciudad nome naam ort stadt land datum artikel bezeichnung`)

// nameEndings end the names of columns that have several words.
var nameEndings = wordSet("id name code date type number key")

func wordSet(words string) map[string]bool {
	set := map[string]bool{}
	for word := range strings.FieldsSeq(words) {
		set[word] = true
	}
	return set
}

// IsCommonName reports whether a text is a usual name of a column.
func IsCommonName(text string) bool {
	if len(text) > 40 {
		return false
	}
	text = strings.ToLower(text)
	at := strings.LastIndexAny(text, " _")
	return commonNames[text] || at > 0 && nameEndings[text[at+1:]]
}

// below yields the values of a field in the rows after row i, trimmed and without NULLs.
func (t *table) below(i, field int) iter.Seq2[string, textcol.Family] {
	return func(yield func(string, textcol.Family) bool) {
		for _, o := range t.rows[i+1:] {
			if len(o.fields) == t.width && field < t.width && o.families[field] != textcol.Missing && !yield(strings.TrimSpace(o.fields[field]), o.families[field]) {
				return
			}
		}
	}
}

// allBelow reports whether a field has values after row i, and all of them match.
func (t *table) allBelow(i, field int, match func(string) bool) (all bool) {
	for value := range t.below(i, field) {
		if all = match(value); !all {
			break
		}
	}
	return all
}

// anyBelow reports whether a value of a field after row i matches.
func (t *table) anyBelow(i, field int, match func(string) bool) bool {
	for value := range t.below(i, field) {
		if match(value) {
			return true
		}
	}
	return false
}

// naming counts the text fields of row i that read as the names of their columns: common
// names, and words that are written in another style than all values below.
func (t *table) naming(i int) (n int) {
	r := &t.rows[i]
	if countFunc(r.fields, func(name string) bool { return IsCommonName(strings.TrimSpace(name)) }) == r.filled {
		return r.filled
	}
	for field, name := range r.fields {
		name = strings.TrimSpace(name)
		switch {
		case r.families[field] != textcol.Text:
		case IsCommonName(name) && !t.anyBelow(i, field, IsCommonName),
			startsWith(name, unicode.IsLower) && !hasDigit(name) && t.allBelow(i, field, func(v string) bool { return startsWith(v, unicode.IsUpper) }),
			t.family(i, field) == textcol.Text && !hasDigit(name) && t.allBelow(i, field, hasDigit):
			n++
		}
	}
	return n
}

func startsWith(text string, is func(rune) bool) bool {
	first, _ := utf8.DecodeRuneInString(text)
	return is(first)
}

func hasDigit(text string) bool { return strings.ContainsAny(text, "0123456789") }

// neverName matches addresses, UUIDs and hashes.
var neverName = regexp.MustCompile(`^\s*([^\s@]+@[^\s@]+\.\w+|https?://\S+|[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}|[[:xdigit:]]{24,}|\d{1,3}(\.\d{1,3}){3})\s*$`)

// pattern returns a text with 9 for each run of digits, and how many digits it has. Unless
// letters is set, it also has A for each run of letters.
func pattern(text string, letters bool) (_ string, digits int) {
	var out []rune
	for _, c := range text {
		if unicode.IsDigit(c) {
			c, digits = '9', digits+1
		} else if !letters && unicode.IsLetter(c) {
			c = 'A'
		}
		if len(out) == 0 || out[len(out)-1] != c {
			out = append(out, c)
		}
	}
	return string(out), digits
}

// resembles reports whether a text field of row i has the same pattern as all values below it, and that pattern is
// unlikely for a name: a code, a time, an amount, a path, a document, yes or no.
func (t *table) resembles(i, field int) bool {
	text := strings.TrimSpace(t.rows[i].fields[field])
	isAnswer := func(v string) bool { return strings.EqualFold(v, "yes") || strings.EqualFold(v, "no") }
	switch {
	case isAnswer(text):
		return t.allBelow(i, field, isAnswer)
	case strings.IndexAny(text, "{[/") == 0:
		return t.allBelow(i, field, func(v string) bool { return strings.HasPrefix(v, text[:1]) })
	case !hasDigit(text):
		return false
	}
	// With few digits, the letters must be equal too: col1 is unlike val1.
	_, digits := pattern(text, false)
	letters := digits < 3 && startsWith(text, unicode.IsLetter)
	own, _ := pattern(text, letters)
	return t.allBelow(i, field, func(v string) bool { other, _ := pattern(v, letters); return other == own })
}

// recurs reports whether a field of row i is also a value of its column. A header that is
// repeated as a whole does not count.
func (t *table) recurs(i, field int) bool {
	r := &t.rows[i]
	for _, o := range t.rows[i+1:] {
		if len(o.fields) == len(r.fields) && o.fields[field] == r.fields[field] && (len(r.fields) == 1 || !slices.Equal(o.fields, r.fields)) {
			return true
		}
	}
	return false
}
