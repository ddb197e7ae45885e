package reader

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"golang.org/x/text/unicode/norm"

	"skein/sql/parse"
)

// distinctNames returns DuckDB's names for width columns. A column without a name is numbered from 0, and a name that
// repeats in any case gets a suffix.
func distinctNames(header []string, width int) []string {
	names, repeats := make([]string, width), map[string]int{}
	copy(names, header)
	for i, name := range names {
		if name == "" {
			name = fmt.Sprintf("column%0*d", len(strconv.Itoa(width-1)), i)
		}
		for key := strings.ToLower(name); repeats[key] > 0; key = strings.ToLower(name) {
			name += "_" + strconv.Itoa(repeats[key])
			repeats[key]++
		}
		names[i], repeats[strings.ToLower(name)] = name, 1
	}
	return names
}

// writtenNames applies PreserveNames and NormalizeNames to a header. It returns nil if neither is set, or if the target
// table lacks one of the names, as a table that another kind of session has created may.
func (in *inspection) writtenNames(header []string, width int) []string {
	if !in.PreserveNames && !in.NormalizeNames {
		return nil
	}
	if in.NormalizeNames {
		header = slices.Clone(header)
		for i, name := range header {
			header[i] = normalName(name)
		}
	}
	names := distinctNames(header, width)
	if in.Table != nil && !in.NormalizeNames {
		table := newMatcher(in.Table)
		if slices.ContainsFunc(names, func(name string) bool { return table.find(name) < 0 }) {
			return nil
		}
	}
	return names
}

// renameStored is writtenNames for the formats that have no header row.
func (in *inspection) renameStored(columns []*fileColumn) {
	stored := make([]string, len(columns))
	for i, c := range columns {
		stored[i] = c.name
	}
	for i, name := range in.writtenNames(stored, len(stored)) {
		columns[i].name = name
	}
}

// normalName keeps the ASCII letters, digits and underscores of a name, and joins its words by underscores.
func normalName(name string) string {
	if name == "" {
		return ""
	}
	name = strings.Join(strings.Fields(strings.Map(func(r rune) rune {
		if r < unicode.MaxASCII && (r == '_' || unicode.In(r, unicode.Letter, unicode.Digit, unicode.White_Space)) {
			return unicode.ToLower(r)
		}
		return -1
	}, norm.NFKD.String(name))), "_")
	if name == "" || unicode.IsDigit(rune(name[0])) || prefixedWords()[name] {
		return "_" + name
	}
	return name
}

// prefixedWords are the keywords that DuckDB's normalize_names avoids. The lists are the differences from PostgreSQL's.
var prefixedWords = sync.OnceValue(func() map[string]bool {
	const more = `anti approx asof centuries century connect days decade decades describe destroy disconnect distance exact export
		export_state extensions glob hours ignore install json lambda macro map microsecond microseconds millennia millennium
		millisecond milliseconds minutes months nearest partitioned percent persistent pivot pivot_longer pivot_wider positional
		pragma qualify quarter quarters register resource resources respect sample scope seconds secret secure semi similarity
		sorted struct summarize try_cast tuple unpack unpivot use variable virtual week weeks years`
	const fewer = `absent asensitive atomic breadth conditional depth empty expression finalize format indent keep keys nested nfc nfd
		nfkc nfkd normalized omit parameter path plan procedures quotes return routine routines scalar string support uescape unconditional`
	words := map[string]bool{}
	for _, k := range parse.Keywords() {
		words[k.Word] = k.Kind != pgquery.KeywordKind_COL_NAME_KEYWORD
	}
	for word := range strings.FieldsSeq(more) {
		words[word] = true
	}
	for word := range strings.FieldsSeq(fewer) {
		delete(words, word)
	}
	return words
})
