package dialect

import (
	"slices"
	"strings"

	"skein/internal/base/sqllex"
)

var (
	// endsSelect are the tokens that may follow QUALIFY. The empty one ends the text.
	endsSelect = append(strings.Fields(`) ; order limit offset fetch for union except intersect on returning with`), "")
	// beforeName are the tokens after which qualify is a name.
	beforeName = strings.Fields(`( [ , . : select distinct as from join lateral only into on where by having window over
		and or not case when then else between symmetric like ilike to`)
	// afterName are the further tokens before which qualify is a name.
	afterName = strings.Fields(`, . : [ ] as from into where group having window join inner full cross natural using
		tablesample and or is in between like ilike then else end = <> != < <= > >= * / ||`)
)

// selectState tracks the SELECT within one pair of brackets.
type selectState struct {
	selecting bool // it may still get a QUALIFY clause
	window    bool // it has a WINDOW clause
	qualify   bool // a QUALIFY clause is open
}

// qualify rewrites
//
//	QUALIFY c    WINDOW "QUALIFY" AS (PARTITION BY (c))
//
// The binder recognizes it by the word that the client wrote.
func qualify(x *text) {
	states := map[int]selectState{}
	for i, t := range x.keywords() {
		s, previous := states[t.scope], x.at(i-1)
		if s.qualify && slices.Contains(endsSelect, t.word) && !x.are(i, "with", "time") {
			x.insert(t.Start, "\n))") // the line feed ends a comment
			s.qualify = false
		}
		switch t.word {
		case "select":
			s.selecting, s.window = true, false
		case "window":
			if s.qualify {
				x.replace(t, ")),")
			}
			s.window, s.qualify = previous.word != "as", false
		case "qualify":
			if !s.selecting || isOperator(previous) || slices.Contains(beforeName, previous.word) || !x.beginsCondition(i+1) {
				break
			}
			opening := "WINDOW"
			if s.window {
				opening = ","
			}
			x.replace(t, opening+` "QUALIFY" AS (PARTITION BY (`)
			s.selecting, s.qualify = false, true
		}
		if s != states[t.scope] {
			states[t.scope] = s
		}
	}
}

func isOperator(t token) bool { return t.Kind == sqllex.Operator }

// beginsCondition reports whether a token may be the first one of a QUALIFY condition.
func (x *text) beginsCondition(i int) bool {
	switch word := x.word(i); word {
	case "qualify": // a column, or the keyword after an alias
		return slices.Contains(afterName, x.word(i+1))
	case "left", "right": // a function or a join
		return x.word(i+1) == "("
	default:
		return !slices.Contains(endsSelect, word) && !slices.Contains(afterName, word)
	}
}
