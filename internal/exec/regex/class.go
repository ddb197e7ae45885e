package regex

import (
	"fmt"
	"maps"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// unicodeClasses has the members of each named class in the POSIX dialect.
var unicodeClasses = map[string]string{
	"alpha": `\pL\p{Nl}`, "alnum": `\pL\p{Nl}0-9`, "word": `\pL\p{Nl}0-9_`, "upper": `\p{Lu}`, "lower": `\p{Ll}`,
	"digit": `0-9`, "xdigit": `0-9A-Fa-f`, "space": `\t-\r\x{85}\pZ`, "blank": `\t `, "punct": `\pP\pS`,
	"cntrl": `\p{Cc}`, "graph": `\pL\pM\pN\pP\pS\p{Cf}\p{Co}`, "print": `\pL\pM\pN\pP\pS\p{Cf}\p{Co}\p{Zs}`, "ascii": `\x00-\x7f`,
}

// postgresClasses is unicodeClasses for the PostgreSQL dialect. Unicode's properties Alphabetic, Uppercase and Lowercase
// have more members than the categories of letters.
var postgresClasses = sync.OnceValue(func() map[string]string {
	all := maps.Clone(unicodeClasses)
	for names, others := range map[string]*unicode.RangeTable{"alpha alnum word": unicode.Other_Alphabetic, "upper": unicode.Other_Uppercase, "lower": unicode.Other_Lowercase} {
		for name := range strings.FieldsSeq(names) {
			all[name] += tableMembers(others)
		}
	}
	return all
})

// tableMembers returns the characters of a table, for use inside brackets.
func tableMembers(table *unicode.RangeTable) string {
	var out strings.Builder
	ranges := slices.Clone(table.R32)
	for _, r := range table.R16 {
		ranges = append(ranges, unicode.Range32{Lo: uint32(r.Lo), Hi: uint32(r.Hi), Stride: uint32(r.Stride)})
	}
	for _, r := range ranges {
		if r.Stride == 1 {
			out.WriteString(string(rune(r.Lo)) + "-" + string(rune(r.Hi)))
			continue
		}
		for c := r.Lo; c <= r.Hi; c += r.Stride {
			out.WriteRune(rune(c))
		}
	}
	return out.String()
}

// class returns the members of a named class, for use inside brackets.
func (t *translator) class(name string) string {
	if t.dialect != PostgreSQL {
		return unicodeClasses[name]
	}
	if t.fold && (name == "upper" || name == "lower") {
		name = "alpha"
	}
	return t.expansion(postgresClasses()[name])
}

// expansion counts the members of a class against the size of the pattern.
func (t *translator) expansion(members string) string {
	t.added += len(members)
	if t.added > maxPattern {
		t.fail("the pattern has too many classes")
	}
	return members
}

var (
	shorthands     = map[string]string{"d": "digit", "s": "space", "w": "word"}
	controlEscapes = map[rune]rune{'a': '\a', 'b': '\b', 'B': '\\', 'e': 0x1b, 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t', 'v': '\v'}

	classEscape      = regexp.MustCompile(`^(?:[dswDSW]|[pP](?:\{\^?\w+\}|[A-Z]))`)
	hexEscape        = regexp.MustCompile(`^(?:x[[:xdigit:]]+|x\{[[:xdigit:]]+\}|u[[:xdigit:]]{4}|U[[:xdigit:]]{8})`)
	octalEscape      = regexp.MustCompile(`^(?:[0-3][0-7]{2}|[0-7]{2}|0)`)
	groupNumber      = regexp.MustCompile(`^[1-9]\d*`)
	namedClass       = regexp.MustCompile(`^\[:(\w*):\]`)
	collatingElement = regexp.MustCompile(`^\[[.=](.)[.=]\]`)
)

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func isWord(c rune) bool {
	return c == '_' || c >= '0' && c <= '9' || unicode.IsLetter(c) || c > unicode.MaxASCII && unicode.Is(unicode.Nl, c)
}

// inWord reports whether a character belongs to a word of the word constraints.
func (d Dialect) inWord(c rune) bool {
	return isWord(c) || d == PostgreSQL && c > unicode.MaxASCII && unicode.Is(unicode.Other_Alphabetic, c)
}

// wordRanges returns pairs of a first and a last character. Beyond ASCII, inWord changes only at their bounds.
var wordRanges = sync.OnceValue(func() (ranges []rune) {
	for _, members := range []string{unicodeClasses["word"], postgresClasses()["word"]} {
		class, err := syntax.Parse("["+members+"]", syntax.Perl)
		if err != nil {
			panic(err) // The classes are constants.
		}
		ranges = append(ranges, class.Rune...)
	}
	return ranges
})

// literal returns a pattern for one character, valid inside and outside brackets.
func literal(c rune) string {
	if isWord(c) {
		return string(c)
	}
	return fmt.Sprintf(`\x{%x}`, c)
}

// escape translates what follows a backslash outside brackets.
func (t *translator) escape() string {
	if t.rest == "" {
		t.fail("trailing backslash")
		return ""
	}
	if t.flavor == 'e' {
		return literal(t.next())
	}
	switch t.rest[0] {
	case 'b', 'B':
		if t.dialect == PostgreSQL {
			break
		}
		fallthrough
	case 'A', 'z':
		return `\` + string(t.next())
	case 'Z':
		t.next()
		return `\z`
	case 'm', 'M', 'y', 'Y':
		return t.constrain(constraint{word: t.next()})
	case 'Q':
		var quoted string
		quoted, t.rest, _ = strings.Cut(t.rest[1:], `\E`)
		return regexp.QuoteMeta(quoted)
	}
	if m := t.take(classEscape); m != nil {
		if name := shorthands[strings.ToLower(m[0])]; t.dialect != RE2 && name != "" && shorthands[m[0]] == "" {
			return "[^" + t.class(name) + "]"
		}
		return "[" + t.members(m[0]) + "]"
	}
	digits := groupNumber.FindString(t.rest)
	if n, err := strconv.Atoi(digits); err == nil && (n < 10 || n <= len(t.closed)) {
		t.skip(digits)
		if n > len(t.closed) || !t.closed[n-1] || t.lookaround > 0 {
			t.fail("invalid backreference number")
		}
		return t.constrain(constraint{group: n})
	}
	return literal(t.escapedCharacter())
}

// members returns the characters of a class escape such as \w, for use inside brackets.
func (t *translator) members(escape string) string {
	if t.dialect == RE2 || len(escape) > 1 {
		return `\` + escape
	}
	if name, ok := shorthands[escape]; ok {
		return t.class(name)
	}
	if t.dialect == PostgreSQL {
		return t.expansion(postgresComplements()[escape])
	}
	return t.expansion(complements()[escape])
}

var (
	complements         = sync.OnceValue(func() map[string]string { return complementsOf(unicodeClasses) })
	postgresComplements = sync.OnceValue(func() map[string]string { return complementsOf(postgresClasses()) })
)

// complementsOf returns the members of \D, \S and \W as ranges, because brackets do not nest.
func complementsOf(classes map[string]string) map[string]string {
	all := map[string]string{}
	for letter, name := range shorthands {
		class, err := syntax.Parse("[^"+classes[name]+"]", syntax.Perl|syntax.FoldCase)
		if err != nil {
			panic(err)
		}
		var ranges strings.Builder
		for r := range slices.Chunk(class.Rune, 2) {
			ranges.WriteString(literal(r[0]) + "-" + literal(r[1]))
		}
		all[strings.ToUpper(letter)] = ranges.String()
	}
	return all
}

// escapedCharacter reads an escape that stands for one character.
func (t *translator) escapedCharacter() rune {
	digits, base := "", 16
	if m := t.take(hexEscape); m != nil {
		digits = strings.Trim(m[0][1:], "{}")
	} else if m := t.take(octalEscape); m != nil {
		digits, base = m[0], 8
	}
	if digits != "" {
		code, err := strconv.ParseInt(digits, base, 32)
		if err != nil || code > unicode.MaxRune {
			t.fail("invalid character code " + digits)
		}
		return rune(code)
	}
	c := t.next()
	switch {
	case controlEscapes[c] != 0:
		return controlEscapes[c]
	case c == 'c' && t.rest != "":
		return t.next() & 0x1f
	case c != '_' && c <= unicode.MaxASCII && isWord(c):
		t.fail(`invalid escape sequence \` + string(c))
	}
	return c
}

// bracket translates what follows an opening bracket.
func (t *translator) bracket() string {
	out := []byte{'['}
	if t.skip("^") {
		if out = append(out, '^'); t.stopAtLine {
			out = append(out, `\n`...)
		}
	}
	for start := true; start || !t.skip("]"); start = false {
		if t.rest == "" {
			t.fail("missing closing ]")
			break
		}
		item, single := t.bracketItem()
		if single && !strings.HasPrefix(t.rest, "-]") && t.skip("-") {
			high, single := t.bracketItem()
			if !single {
				t.fail("invalid character range")
			}
			item += "-" + high
		}
		out = append(out, item...)
	}
	return string(out) + "]"
}

// bracketItem translates a single character or a class.
func (t *translator) bracketItem() (item string, single bool) {
	if m := t.take(namedClass); m != nil {
		if unicodeClasses[m[1]] == "" {
			t.fail("invalid character class " + m[0])
		}
		if t.dialect == RE2 {
			return m[0], false
		}
		return t.class(m[1]), false
	}
	if m := t.take(collatingElement); m != nil {
		return literal([]rune(m[1])[0]), true
	}
	if strings.HasPrefix(t.rest, "[.") || strings.HasPrefix(t.rest, "[=") {
		t.fail("a collating element must be one character")
	}
	if t.flavor != 0 || !t.skip(`\`) {
		return literal(t.next()), true
	}
	if m := t.take(classEscape); m != nil {
		return t.members(m[0]), false
	}
	return literal(t.escapedCharacter()), true
}

// bracketLength returns the length of the bracket expression that starts s, or len(s) if
// it has no end.
func bracketLength(s string, escape rune) int {
	rest := strings.TrimPrefix(strings.TrimPrefix(s[1:], "^"), "]")
	for rest != "" {
		c, n := utf8.DecodeRuneInString(rest)
		switch c {
		case escape:
			n = min(n+1, len(rest))
		case '[':
			n = max(n, len(namedClass.FindString(rest)))
		case ']':
			return len(s) - len(rest) + 1
		}
		rest = rest[n:]
	}
	return len(s)
}
