package exec

import (
	"flag"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skein/internal/exec/scalar"
)

var update = flag.Bool("update", false, "rewrite the generated part of docs/functions.md")

// generatedMark ends the part of the page that is written by hand. Package e2e/manual tests that
// the page is complete, and that the server accepts each signature as it is shown.
const generatedMark = "<!-- The rest is generated: go test ./exec -run TestReference -update -->\n"

// reference returns the tables of the registry's operators and functions.
func reference() string {
	var operators, functions table
	for _, d := range FunctionDocs() {
		text := d.Doc
		if scalar.Lookup(d.Name).NonStrict && !strings.Contains(text, "NULL") {
			text += " Accepts NULL."
		}
		var names []string
		for _, alias := range d.Aliases {
			if isSymbol(alias) && !isOperator(d.Name) {
				operators.add(alias, d.Signatures, "The same as `"+d.Name+"`.")
			} else {
				names = append(names, alias)
			}
		}
		if len(names) > 0 {
			text += " Also `" + strings.Join(names, "`, `") + "`."
		}
		if isOperator(d.Name) {
			operators.add(d.Name, d.Signatures, text)
		} else {
			functions.add(d.Name, d.Signatures, text)
		}
	}
	const header = "| Signature | Description |\n|---|---|\n"
	return "\n## Operators\n\n" + header + operators.String() + "\n## Scalar and set-returning functions\n\n" + header + functions.String()
}

var (
	isSymbol   = regexp.MustCompile(`^\W+$`).MatchString
	isOperator = regexp.MustCompile(`^(\W+|is .*|and|or|not|(not )?i?like|overlaps)$`).MatchString
)

// table has a row for each description. Functions such as json_each and jsonb_each share one.
type table []row

type row struct {
	calls []call
	text  string
}

type call struct{ sql, result string }

// add adds a function, whose signatures it shows under a name.
func (t *table) add(name string, signatures []string, text string) {
	var forms []form
	for _, s := range signatures {
		forms = append(forms, parseForm(s))
	}
	if !isOperator(name) { // Beside an operator, a slash would read as a division.
		forms = merge(merge(forms, form.withOptional), form.withAlternative)
	}
	i := slices.IndexFunc(*t, func(r row) bool { return r.text == text })
	if i < 0 {
		i, *t = len(*t), append(*t, row{text: text})
	}
	r := &(*t)[i]
	for _, f := range forms {
		if c := (call{f.spell(name), f.result}); !slices.Contains(r.calls, c) {
			r.calls = append(r.calls, c)
		}
	}
}

// String returns the rows in Markdown. Adjacent calls with one result share a line.
func (t table) String() string {
	var b strings.Builder
	escape := strings.NewReplacer("|", `\|`).Replace
	for _, r := range t {
		calls := ""
		for i, c := range r.calls {
			switch calls += "`" + c.sql + "`"; {
			case i == len(r.calls)-1:
				calls += " → " + c.result
			case r.calls[i+1].result == c.result:
				calls += ", "
			default:
				calls += " → " + c.result + "<br>"
			}
		}
		b.WriteString("| " + escape(calls) + " | " + escape(r.text) + " |\n")
	}
	return b.String()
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

func TestReference(t *testing.T) {
	const path = "../docs/functions.md"
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	written, generated, ok := strings.Cut(string(page), generatedMark)
	switch {
	case !ok:
		t.Fatalf("%s lacks the line %s", path, generatedMark)
	case *update:
		if err := os.WriteFile(path, []byte(written+generatedMark+reference()), 0o644); err != nil {
			t.Fatal(err)
		}
	case generated != reference():
		t.Errorf("%s is not what the registry says: run this test with -update", path)
	}
}

func TestReferenceRows(t *testing.T) {
	for _, c := range []struct {
		name       string
		signatures []string
		want       string
	}{
		{"->", []string{"json -> text -> json", "jsonb -> text -> jsonb"}, "`json -> text` → json<br>`jsonb -> text` → jsonb"},
		{"|/", []string{"sqrt(decimal) -> decimal"}, "`\\|/ decimal` → decimal"},
		{"and", []string{"and(boolean, boolean, ...) -> boolean"}, "`boolean and boolean` → boolean"},
		{"is not null", []string{"any is not null -> boolean"}, "`any is not null` → boolean"},
		{"not like", []string{"not like(text, text, text) -> boolean"}, "`text not like text escape text` → boolean"},
		{"f", []string{"f(text) -> text", "f(text, date) -> text", "f(bytea) -> text"}, "`f(text[, date])`, `f(bytea)` → text"},
		{"f", []string{"f(text, date) -> text", "f(text, time) -> text"}, "`f(text, date/time)` → text"},
		{"f", []string{"f(date, date) -> text", "f(time, time) -> text"}, "`f(date, date)`, `f(time, time)` → text"},
	} {
		var rows table
		rows.add(c.name, c.signatures, "Text.")
		if got, want := rows.String(), "| "+c.want+" | Text. |\n"; got != want {
			t.Errorf("got  %swant %s", got, want)
		}
	}
}
