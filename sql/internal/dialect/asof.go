package dialect

import (
	"slices"
	"strings"

	"skein/internal/base/sqllex"
)

// AsOfMethod is the TABLESAMPLE method that stands for AS OF SYSTEM TIME.
const AsOfMethod = "AS OF"

const asOfHint = "AS OF SYSTEM TIME follows the name or the alias of a table that is read, as in FROM t AS OF SYSTEM TIME '-10m'. " +
	"It applies to that table only, and not to a subquery, a join or the table that a statement changes. " +
	"The only functions that take it are read_delta and read_iceberg."

// asOf rewrites
//
//	t a AS OF SYSTEM TIME x                     t a TABLESAMPLE "AS OF"(x)
//	t AS OF SYSTEM TIME x a                     t a TABLESAMPLE "AS OF"(x)
//	t AS OF SYSTEM TIME x TABLESAMPLE m(p)      t TABLESAMPLE "AS OF"(x, m(p))
//	TABLE t AS OF SYSTEM TIME x                 SELECT * FROM t TABLESAMPLE "AS OF"(x)
//	COPY t AS OF SYSTEM TIME x TO               COPY (SELECT * FROM t TABLESAMPLE "AS OF"(x)) TO
//	read_delta(p) a AS OF SYSTEM TIME x         read_delta(p, "AS OF" => x) a
//
// Only the alias moves, and the tree has no location for an alias.
func asOf(x *text) {
	calls := map[int]int{} // the closing bracket of a lake table's call, by the index after its alias
	for i, t := range x.keywords() {
		if format, closer := FileFormat(t.word), x.at(i+1).closer; (format == "delta" || format == "iceberg") && x.word(i+1) == "(" && closer > 0 && t.clause != "select" {
			calls[x.endOfAlias(closer+1)] = closer
		}
		if !x.are(i, "as", "of", "system", "time") {
			continue
		}
		end := x.endOfValue(i + 4)
		if closer, ok := calls[i]; ok {
			var closing strings.Builder
			for _, part := range x.tokens[closer:i] {
				closing.WriteString(part.Text + " ")
				x.replace(part, " ")
			}
			x.replaceAll(i, i+3, `, "`+AsOfMethod+`" => `)
			x.insert(x.at(end-1).End(), closing.String())
			continue
		}
		next := x.endOfAlias(end)
		var opening strings.Builder
		for _, part := range x.tokens[end:next] {
			opening.WriteString(" " + part.Text)
			x.replace(part, " ")
		}
		opening.WriteString(` TABLESAMPLE "` + AsOfMethod + `"(`)
		x.edits = append(x.edits, Edit{From: t.Start, To: x.at(i + 3).End(), Text: opening.String(), Hint: asOfHint})
		closeAt := x.at(end - 1).End()
		if arguments := x.at(next + 2); x.word(next) == "tablesample" && arguments.closer > 0 {
			x.replace(x.at(next), ",")
			closeAt = x.at(arguments.closer).End()
		}
		x.insert(closeAt, ")")
		before := i - 2 // the table's name
		for x.word(before) == "." {
			before -= 2
		}
		switch head := x.at(before); {
		case head.word == "table" && slices.Contains(beforeQuery, x.word(before-1)):
			x.replace(head, "SELECT * FROM")
		case head.word == "copy" && (x.word(before-1) == "" || x.word(before-1) == ";") && x.word(next) == "to":
			x.insert(head.End(), " (SELECT * FROM")
			x.insert(closeAt, ")")
		}
	}
}

// beforeQuery are the tokens after which TABLE begins a query. The empty one precedes the text.
var beforeQuery = append(strings.Fields("; ( ) as union except intersect all distinct explain analyze"), "")

// intervalFields may follow the text of an interval, as in INTERVAL '1' HOUR.
var intervalFields = strings.Fields("year month day hour minute second")

// endOfValue returns the index that follows the expression at an index. The expression consists of
// operands and operators. Any other keyword must be inside brackets or CASE.
func (x *text) endOfValue(i int) int {
	for {
		for isOperator(x.at(i)) {
			i++
		}
		end := x.endOfOperand(i)
		switch {
		case end == i:
			return i
		case x.at(end).Kind == sqllex.Operator:
			i = end
		case x.are(end, ":", ":"):
			i = end + 2
		case x.are(end, "at", "time", "zone"):
			i = end + 3
		default:
			return end
		}
	}
}

// endOfOperand returns the index that follows a constant, a parameter, a call, a type's name or a
// pair of brackets. It returns i if none begins there.
func (x *text) endOfOperand(i int) int {
	first := x.at(i)
	switch {
	case first.closer > 0:
		i = first.closer + 1
	case first.Kind == sqllex.EOF, first.Kind == sqllex.Punctuation, x.are(i, "as", "of"):
		return i
	case first.word == "case":
		for i++; x.word(i-1) != "end" && x.at(i).Kind != sqllex.EOF && x.word(i) != ";" && !x.are(i, "as", "of"); {
			i = max(i, x.at(i).closer) + 1
		}
	default:
		i++
	}
	for {
		switch t := x.at(i); {
		case t.closer > 0:
			i = t.closer + 1
		case t.word == "." && isName(x.at(i+1)):
			i += 2
		case (t.word == "with" || t.word == "without") && x.are(i+1, "time", "zone"):
			i += 3
		case t.Kind == sqllex.String, t.Kind == sqllex.Parameter, // after a type's name
			first.word == "interval" && (slices.Contains(intervalFields, t.word) || t.word == "to" && slices.Contains(intervalFields, x.word(i+1))),
			first.word == "double" && t.word == "precision":
			i++
		default:
			return i
		}
	}
}

// endOfAlias returns the index that follows [AS] name [(column, ...)]. It returns i if no alias
// begins there.
func (x *text) endOfAlias(i int) int {
	end := i
	if x.word(i) == "as" && !x.are(i+1, "of", "system", "time") {
		end++
	} else if x.word(i) == "qualify" && x.beginsCondition(i+1) {
		return i
	}
	if !isAlias(x.at(end)) {
		return i
	}
	if end++; x.word(end) != "(" {
		return end
	}
	for column := end + 1; isAlias(x.at(column)); column += 2 {
		if x.word(column+1) == ")" {
			return column + 2
		}
		if x.word(column+1) != "," {
			break
		}
	}
	return end
}

func isName(t token) bool { return t.Kind == sqllex.Word || t.Kind == sqllex.QuotedName }

func isAlias(t token) bool {
	_, reserved := slices.BinarySearch(sqllex.Reserved, t.word)
	closed := strings.Count(t.Text, `"`)%2 == 0 && t.Text != `""`
	return isName(t) && !reserved && closed
}
