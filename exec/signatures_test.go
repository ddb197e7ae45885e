package exec

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	isSymbol   = regexp.MustCompile(`^\W+$`).MatchString
	isOperator = regexp.MustCompile(`^(\W+|is .*|and|or|not|(not )?i?like|overlaps)$`).MatchString
)

type call struct{ sql, result string }

// showSignatures returns a function's signatures under a name, in Markdown. Adjacent calls with one result share a line.
func showSignatures(name string, signatures []string) string {
	var forms []form
	for _, s := range signatures {
		forms = append(forms, parseForm(s))
	}
	if !isOperator(name) { // Beside an operator, a slash would read as a division.
		forms = merge(merge(forms, form.withOptional), form.withAlternative)
	}
	var calls []call
	for _, f := range forms {
		if c := (call{f.spell(name), f.result}); !slices.Contains(calls, c) {
			calls = append(calls, c)
		}
	}
	text := ""
	for i, c := range calls {
		switch text += "`" + c.sql + "`"; {
		case i == len(calls)-1:
			text += " → " + c.result
		case calls[i+1].result == c.result:
			text += ", "
		default:
			text += " → " + c.result + "<br>"
		}
	}
	return text
}

// form is one or more overloads with the same result.
type form struct {
	params   []string // A parameter may list types, as in "date/timestamp".
	required int      // The parameters after so many are optional.
	result   string
}

var (
	callSignature = regexp.MustCompile(`^[a-z][a-z0-9_ ]*\((.*)\)$`)
	// The operator of a signature, with the spaces around it.
	operatorInSignature = regexp.MustCompile(`(^| )([^\w\s]+|is( not)? (distinct from|\w+)|(not )?i?like|not)( |$)`)
)

// parseForm reads a signature of [FunctionDoc].
func parseForm(signature string) form {
	arrow := strings.LastIndex(signature, " -> ") // An earlier one is the operator.
	head, f := signature[:arrow], form{result: strings.NewReplacer("<", "(", ">", ")").Replace(signature[arrow+len(" -> "):])}
	params := operatorInSignature.Split(head, 2)
	if m := callSignature.FindStringSubmatch(head); m != nil {
		params = strings.Split(m[1], ", ")
	}
	for _, p := range params {
		if p != "" {
			f.params = append(f.params, strings.ReplaceAll(p, "double precision", "double"))
		}
	}
	f.required, f.result = len(f.params), strings.ReplaceAll(f.result, "double precision", "double")
	return f
}

// merge joins each form to the first earlier one that takes it.
func merge(forms []form, join func(a, b form) (form, bool)) (merged []form) {
next:
	for _, f := range forms {
		for i, earlier := range merged {
			if both, ok := join(earlier, f); ok && earlier.result == f.result {
				merged[i] = both
				continue next
			}
		}
		merged = append(merged, f)
	}
	return merged
}

// withOptional joins a form that has one more parameter.
func (f form) withOptional(g form) (form, bool) {
	g.required = f.required
	return g, len(g.params) == len(f.params)+1 && slices.Equal(f.params, g.params[:len(f.params)])
}

// withAlternative joins a form that differs in the type of one parameter without a name.
func (f form) withAlternative(g form) (form, bool) {
	if len(f.params) != len(g.params) || f.required != g.required {
		return f, false
	}
	f.params = slices.Clone(f.params)
	different := 0
	for i, p := range g.params {
		if p != f.params[i] {
			if different++; strings.Contains(p+f.params[i], " ") {
				return f, false
			}
			f.params[i] += "/" + p
		}
	}
	return f, different == 1
}

// spell writes a call as SQL's grammar has it.
func (f form) spell(name string) string {
	p := f.params
	switch {
	case name == "overlaps":
		return "(" + p[0] + ", " + p[1] + ") overlaps (" + p[2] + ", " + p[3] + ")"
	case name == "position":
		return "position(" + p[0] + " in " + p[1] + ")"
	case name == "extract": // The binder adds the time zone.
		return "extract(field from " + p[1] + ")"
	case name == "normalize":
		return "normalize(text[, form])"
	case !isOperator(name):
		list := strings.Join(p[:f.required], ", ")
		for _, optional := range p[f.required:] {
			if list != "" {
				optional = ", " + optional
			}
			list += "[" + optional
		}
		return name + "(" + list + strings.Repeat("]", len(p)-f.required) + ")"
	case len(p) == 1 && strings.HasPrefix(name, "is "):
		return p[0] + " " + name
	case len(p) == 1:
		return name + " " + p[0]
	case len(p) == 3 && strings.HasSuffix(name, "like"):
		return p[0] + " " + name + " " + p[1] + " escape " + p[2]
	}
	return p[0] + " " + name + " " + p[1]
}

func TestReferenceSignatures(t *testing.T) {
	for _, c := range []struct {
		name       string
		signatures []string
		want       string
	}{
		{"->", []string{"json -> text -> json", "jsonb -> text -> jsonb"}, "`json -> text` → json<br>`jsonb -> text` → jsonb"},
		{"|/", []string{"sqrt(decimal) -> decimal"}, "`|/ decimal` → decimal"},
		{"and", []string{"and(boolean, boolean, ...) -> boolean"}, "`boolean and boolean` → boolean"},
		{"is not null", []string{"any is not null -> boolean"}, "`any is not null` → boolean"},
		{"not like", []string{"not like(text, text, text) -> boolean"}, "`text not like text escape text` → boolean"},
		{"f", []string{"f(text) -> text", "f(text, date) -> text", "f(bytea) -> text"}, "`f(text[, date])`, `f(bytea)` → text"},
		{"f", []string{"f(text, date) -> text", "f(text, time) -> text"}, "`f(text, date/time)` → text"},
		{"f", []string{"f(date, date) -> text", "f(time, time) -> text"}, "`f(date, date)`, `f(time, time)` → text"},
	} {
		if got := showSignatures(c.name, c.signatures); got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
}
