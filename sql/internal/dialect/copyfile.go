package dialect

import (
	"strings"

	"skein/internal/base/sqllex"
)

// copyFile rewrites a file as the source of COPY TO, and a path that is written as a name:
//
//	COPY 'a.csv' TO b.parquet    COPY (SELECT * FROM 'a.csv') TO 'b.parquet'
//	COPY t FROM "a.csv"          COPY t FROM 'a.csv'
func copyFile(x *text) {
	for i, t := range x.tokens {
		if t.word != "copy" || x.opens(t.scope) || t.scope != i-1 {
			continue
		}
		direction := x.endOfTable(i + 1)
		if x.at(i+1).Kind == sqllex.String && x.word(direction) == "to" {
			x.insertBefore(i+1, "(SELECT * FROM")
			x.insertBefore(direction, ")")
		}
		if x.word(direction) == "to" || x.word(direction) == "from" {
			x.quotePath(direction + 1)
		}
	}
}

// quotePath makes a string of the name with a dot that begins at an index.
func (x *text) quotePath(first int) {
	var parts []string
	last := first
	for ; isName(x.at(last)); last += 2 {
		part := x.at(last).Text
		if x.at(last).Kind == sqllex.QuotedName {
			part = strings.Join(sqllex.SplitName(part), "")
		}
		if parts = append(parts, part); x.word(last+1) != "." {
			break
		}
	}
	if path := strings.Join(parts, "."); isName(x.at(last)) && strings.Contains(path, ".") {
		x.replaceAll(first, last, sqllex.QuoteString(path))
	}
}
