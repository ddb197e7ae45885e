package dialect

import "skein/internal/base/sqllex"

// InferredType names the type of a generated column that is declared without one.
const InferredType = "INFERRED TYPE"

// generatedColumn rewrites a column of CREATE TABLE:
//
//	c int GENERATED ALWAYS AS (e) VIRTUAL    c int GENERATED ALWAYS AS (e) STORED
//	c AS (e)                                 c "INFERRED TYPE" GENERATED ALWAYS AS (e) STORED
func generatedColumn(x *text) {
	for i, t := range x.keywords() {
		if t.word != "as" || x.word(i+1) != "(" || x.at(i+1).closer == 0 || !x.listsColumns(t.scope) {
			continue
		}
		keyword := i
		if x.are(i-2, "generated", "always") {
			keyword -= 2
		}
		if name := keyword - 1; name-1 == t.scope || x.word(name-1) == "," && x.at(name-1).scope == t.scope {
			x.insertBefore(keyword, sqllex.QuoteName(InferredType))
		}
		if keyword == i {
			x.insertBefore(i, "GENERATED ALWAYS")
		}
		if end := x.skip(i + 1); x.word(end) == "virtual" {
			x.replace(x.at(end), "STORED")
		} else if x.word(end) != "stored" {
			x.insertBefore(end, "STORED")
		}
	}
}

// listsColumns reports whether a bracket opens the columns of CREATE TABLE.
func (x *text) listsColumns(open int) bool {
	statement := x.at(open).scope
	if x.word(open) != "(" || x.opens(statement) || x.word(statement+1) != "create" {
		return false
	}
	name := open - 1
	for x.word(name-1) == "." {
		name -= 2
	}
	return x.word(name-1) == "table" || x.are(name-4, "table", "if", "not", "exists")
}
