package dialect

import (
	"slices"

	"skein/internal/base/sqllex"
)

// FromEntry is a table or the call of a function in FROM. Its positions are byte offsets.
type FromEntry struct {
	Before sqllex.Token // the previous token
	Name   []string     // the parts of its name, as they are written
	// AliasFrom and AliasTo enclose AS, the alias and its columns. They are equal without an alias.
	AliasFrom, AliasTo int
	// End is the offset after the entry, including its alias and its AS OF SYSTEM TIME.
	End int
}

// FromEntryAt describes the entry that starts at an offset of a query. It reports false if no name starts there.
func FromEntryAt(query string, offset int) (e FromEntry, ok bool) {
	x := tokenize(query)
	i := slices.IndexFunc(x.tokens, func(t token) bool { return t.Start == offset && isName(t) })
	if i < 0 {
		return e, false
	}
	e.Before, e.Name = x.at(i-1).Token, []string{x.at(i).Text}
	for i++; x.word(i) == "."; i += 2 {
		e.Name = append(e.Name, x.at(i+1).Text)
	}
	i = max(i, x.at(i).closer+1)
	alias := func() {
		if end := x.endOfAlias(i); end > i {
			e.AliasFrom, e.AliasTo, i = x.at(i-1).End(), x.at(end-1).End(), end
		}
	}
	if alias(); x.are(i, "as", "of", "system", "time") {
		i = x.endOfValue(i + 4)
		alias()
	}
	e.End = x.at(i - 1).End()
	return e, true
}
