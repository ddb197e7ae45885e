package regex

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// preference chooses among the matches that start at one position.
type preference uint8

const (
	first preference = iota // the first in the order of the alternatives
	longest
	shortest
)

// Limits of a pattern that needs translation.
const (
	maxDepth        = 200
	maxConstraints  = 200
	maxInstructions = 1 << 18
	maxPattern      = 1 << 20
)

// translator rewrites a pattern in RE2's syntax. Each constraint that RE2 lacks becomes
// an empty group, whose name is its index in constraints.
type translator struct {
	options
	dialect      Dialect
	rest         string // unread part of the pattern
	err          error
	depth        int
	added        int // bytes of expanded classes
	instructions int // of all compiled programs
	budget       budget
	lookaround   int    // number of enclosing lookaround constraints
	closed       []bool // for each capturing group, whether its end was read
	constraints  []constraint
	// keepsParts turns each (?:...) into a group with a name that is no number. Otherwise the parser would dissolve it.
	keepsParts bool
	parts      int
}

var (
	embeddedOptions = regexp.MustCompile(`^\(\?([bceimnpqstwx]+)\)`)
	quantifier      = regexp.MustCompile(`^(?:[*+?]|\{\d+(,\d*)?\})(\??)`)
	groupName       = regexp.MustCompile(`^\?P?<\w+>`)
	groupFlags      = regexp.MustCompile(`^\?[imsU-]*[:)]`)
)

// triesRE2 reports whether the pattern is used unchanged if it is valid in RE2.
func (t *translator) triesRE2() bool {
	if t.dialect != RE2 || t.expanded || t.flavor != 0 {
		return false
	}
	if !t.stopAtLine || !strings.Contains(t.rest, "[^") {
		return true
	}
	// Only the translation keeps newlines out of a negated class.
	trial := *t
	_, _, err := trial.translate()
	return err != nil
}

func (t *translator) translate() (string, preference, error) {
	if len(t.rest) > maxPattern {
		return "", first, invalid("the pattern is too long")
	}
	if t.flavor != 'q' {
		if t.skip("***=") {
			t.flavor = 'q'
		} else if t.skip("***:") {
			t.flavor = 0
		}
	}
	if t.flavor == 0 {
		if m := t.take(embeddedOptions); m != nil {
			for _, flag := range m[1] {
				t.set(flag)
			}
		}
	}
	switch t.flavor {
	case 'q':
		return regexp.QuoteMeta(t.rest), first, nil
	case 'b':
		t.rest = fromBasic(t.rest)
	}
	source, prefer := t.alternatives()
	if t.rest != "" {
		t.fail("unexpected )")
	}
	return source, prefer, t.err
}

// fail records the first error and ends the translation.
func (t *translator) fail(reason string) {
	t.err, t.rest = cmp.Or(t.err, invalid(reason)), ""
}

func (t *translator) skip(prefix string) (found bool) {
	t.rest, found = strings.CutPrefix(t.rest, prefix)
	return found
}

func (t *translator) take(re *regexp.Regexp) []string {
	m := re.FindStringSubmatch(t.rest)
	if m != nil {
		t.rest = t.rest[len(m[0]):]
	}
	return m
}

func (t *translator) next() rune {
	c, n := utf8.DecodeRuneInString(t.rest)
	t.rest = t.rest[n:]
	return c
}

// more skips comments and ignored white space. It reports whether the group continues.
func (t *translator) more() bool {
	for {
		if t.expanded {
			t.rest = strings.TrimLeftFunc(t.rest, unicode.IsSpace)
		}
		switch {
		case t.expanded && t.skip("#"):
			_, t.rest, _ = strings.Cut(t.rest, "\n")
		case t.skip("(?#"):
			_, t.rest, _ = strings.Cut(t.rest, ")")
		default:
			return t.rest != "" && t.rest[0] != ')'
		}
	}
}

// alternatives translates up to the end of a group. Several alternatives prefer the
// longest match. A single one has the preference of its first atom that has any.
func (t *translator) alternatives() (string, preference) {
	var out strings.Builder
	prefer := first
	for t.more() {
		if t.skip("|") {
			out.WriteByte('|')
			prefer = longest
			continue
		}
		atom, p := t.quantified(t.atom())
		out.WriteString(atom)
		prefer = cmp.Or(prefer, p)
	}
	return out.String(), prefer
}

// quantified adds the quantifier that follows an atom, if there is one.
func (t *translator) quantified(atom string, prefer preference) (string, preference) {
	if !t.more() {
		return atom, prefer
	}
	m := t.take(quantifier)
	switch {
	case m == nil:
		return atom, prefer
	case t.dialect == PostgreSQL && strings.HasPrefix(m[0], "{0}"):
		prefer = first
	case m[0][0] == '{' && m[1] == "": // a fixed count keeps the atom's preference
	case m[0] == "{1,1}?" && prefer == longest:
		return "(?U:" + atom + ")", shortest
	case m[2] == "?":
		prefer = shortest
	default:
		prefer = longest
	}
	return atom + m[0], prefer
}

func (t *translator) atom() (string, preference) {
	switch {
	case t.skip("[[:<:]]"):
		return t.constrain(constraint{word: 'm'}), first
	case t.skip("[[:>:]]"):
		return t.constrain(constraint{word: 'M'}), first
	}
	c := t.next()
	switch c {
	case '(':
		return t.group()
	case '[':
		return t.bracket(), first
	case '\\':
		return t.escape(), first
	case '.', '^', '$':
		return string(c), first
	case '*', '+', '?':
		t.fail("a quantifier has no operand")
	case '{':
		if t.rest != "" && isDigit(t.rest[0]) {
			t.fail("invalid repeat count")
		}
	}
	return literal(c), first
}

// group translates what follows an opening parenthesis.
func (t *translator) group() (string, preference) {
	for _, opening := range []string{"?=", "?!", "?<=", "?<!"} {
		if t.skip(opening) {
			return t.look(opening[1] == '<', strings.HasSuffix(opening, "!")), first
		}
	}
	opening, number := "(?:", 0
	if m := t.take(groupFlags); m != nil {
		if opening = "(" + m[0]; strings.HasSuffix(opening, ")") {
			return opening, first
		}
	} else if t.take(groupName); t.lookaround == 0 {
		t.closed = append(t.closed, false)
		opening, number = "(", len(t.closed)
	}
	if opening == "(?:" && t.keepsParts && t.lookaround == 0 {
		t.parts++
		opening = "(?P<part" + strconv.Itoa(t.parts) + ">"
	}
	body, prefer := t.body()
	if number > 0 {
		t.closed[number-1] = true
	}
	return opening + body + ")", prefer
}

// body translates the content of a group and reads its closing parenthesis.
func (t *translator) body() (string, preference) {
	t.depth++
	if t.depth > maxDepth {
		t.fail("the pattern nests too deeply")
	}
	body, prefer := t.alternatives()
	t.depth--
	if !t.skip(")") {
		t.fail("missing closing )")
	}
	return body, prefer
}

func (t *translator) look(behind, negated bool) string {
	t.lookaround++
	body, _ := t.body()
	t.lookaround--
	var sub *backtracker
	if t.err == nil {
		sub, t.err = t.compile(body, first, behind)
	}
	return t.constrain(constraint{look: sub, negated: negated})
}

func (t *translator) constrain(c constraint) string {
	t.constraints = append(t.constraints, c)
	if len(t.constraints) > maxConstraints {
		t.fail("the pattern has too many constraints")
	}
	return "(?P<" + strconv.Itoa(len(t.constraints)-1) + ">)"
}

// fromBasic rewrites a POSIX basic regular expression as an advanced one.
func fromBasic(pattern string) string {
	var out strings.Builder
	previous := "("
	for rest := pattern; rest != ""; {
		n := 1
		if rest[0] == '[' {
			n = bracketLength(rest, -1)
		} else if rest[0] == '\\' {
			n = min(2, len(rest))
		}
		token := rest[:n]
		rest = rest[n:]
		switch {
		case token == `\<`:
			token = `\m`
		case token == `\>`:
			token = `\M`
		case n == 2 && token[0] == '\\' && (strings.Contains("(){}", token[1:]) || unicode.IsLetter(rune(token[1]))):
			token = token[1:]
		case n == 1 && strings.Contains("(){}|+?", token),
			token == "*" && (previous == "(" || previous == "^"),
			token == "^" && previous != "(",
			token == "$" && rest != "" && !strings.HasPrefix(rest, `\)`):
			token = `\` + token
		}
		out.WriteString(token)
		previous = token
	}
	return out.String()
}
