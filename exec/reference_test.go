package exec

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skein/internal/exec/scalar"
)

var update = flag.Bool("update", false, "rewrite the generated part of docs/functions.md")

// The generated part of the page joins the registry's signatures and descriptions with the topics and examples of the outline.
// Package e2e/manual tests that the page is complete, and that the server accepts each signature and gives each result.
const (
	pagePath    = "../docs/functions.md"
	outlinePath = "testdata/reference.txt"
	startMark   = "<!-- Generated from exec/" + outlinePath + ": go test ./exec -run TestReference -update -->\n"
	endMark     = "<!-- End of the generated part -->\n"
	tableHeader = "| Signature | Description | Example |\n|---|---|---|\n"
)

// entry is what the registry says of a function or an operator, in Markdown.
type entry struct{ signatures, description string }

// registryEntries returns the entries by name. A symbol that is a function's alias, such as ^, has its own.
func registryEntries() map[string]entry {
	entries := map[string]entry{}
	for _, d := range FunctionDocs() {
		text := d.Doc
		if scalar.Lookup(d.Name).NonStrict && !strings.Contains(text, "NULL") {
			text += " Accepts NULL."
		}
		var names []string
		for _, alias := range d.Aliases {
			if isSymbol(alias) && !isOperator(d.Name) {
				entries[alias] = entry{showSignatures(alias, d.Signatures), "The same as `" + d.Name + "`."}
			} else {
				names = append(names, alias)
			}
		}
		if len(names) > 0 {
			text += " Also `" + strings.Join(names, "`, `") + "`."
		}
		entries[d.Name] = entry{showSignatures(d.Name, d.Signatures), text}
	}
	return entries
}

// example is a line of the outline: NAME | EXPRESSION => RESULT.
type example struct{ name, expression, result string }

var exampleLine = regexp.MustCompile(`^(.+?) \| (.+) => ?(.*)\n?$`)

// usesItsFunction reports whether the expression has the name, and not just as a part of a longer one.
func (x example) usesItsFunction() bool {
	pattern := `\b` + x.name + `\(`
	if isOperator(x.name) {
		pattern = `(?i)(^| )` + regexp.QuoteMeta(x.name) + `( |$)`
	}
	return regexp.MustCompile(pattern).MatchString(x.expression)
}

// row returns a function's row of a table.
func (e entry) row(x example) string {
	result := "`" + x.result + "`"
	if x.result == "" { // A code span cannot be empty.
		result = "empty text"
	}
	escape := strings.NewReplacer("|", `\|`).Replace
	return fmt.Sprintf("| %s | %s | `%s` → %s |\n", escape(e.signatures), escape(e.description), escape(x.expression), escape(result))
}

// reference returns the outline with links to its topics in front, and a table for each run of examples.
// Each entry must have exactly one example.
func reference(outline string, entries map[string]entry) (string, error) {
	var (
		body    strings.Builder
		topics  []string
		faults  []error
		inTable bool
	)
	unused := maps.Clone(entries)
	for line := range strings.Lines(outline) {
		if strings.HasPrefix(line, "--") {
			continue
		}
		if title, ok := strings.CutPrefix(line, "## "); ok {
			topics = append(topics, linkTo(strings.TrimSpace(title)))
		}
		m := exampleLine.FindStringSubmatch(line)
		if m == nil {
			body.WriteString(line)
			inTable = false
			continue
		}
		x := example{name: m[1], expression: m[2], result: m[3]}
		e, ok := unused[x.name]
		switch {
		case !ok:
			faults = append(faults, fmt.Errorf("%s is not in the registry, or has a second example", x.name))
		case len(topics) == 0:
			faults = append(faults, fmt.Errorf("%s has no topic", x.name))
		case !x.usesItsFunction():
			faults = append(faults, fmt.Errorf("%s is not used in its example", x.name))
		}
		delete(unused, x.name)
		if !inTable {
			body.WriteString(tableHeader)
		}
		body.WriteString(e.row(x))
		inTable = true
	}
	for _, name := range slices.Sorted(maps.Keys(unused)) {
		faults = append(faults, fmt.Errorf(`%s has no example: add "%[1]s | EXPRESSION => RESULT" under its topic`, name))
	}
	return "\nTopics: " + strings.Join(topics, ", ") + ".\n" + body.String() + "\n", errors.Join(faults...)
}

// linkTo returns a link to a heading of letters and spaces.
func linkTo(title string) string {
	return "[" + title + "](#" + strings.ReplaceAll(strings.ToLower(title), " ", "-") + ")"
}

func TestReference(t *testing.T) {
	outline, err := os.ReadFile(outlinePath)
	if err != nil {
		t.Fatal(err)
	}
	want, err := reference(string(outline), registryEntries())
	if err != nil {
		t.Fatalf("exec/%s:\n%v", outlinePath, err)
	}
	page, err := os.ReadFile(pagePath)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, _ := strings.Cut(string(page), startMark)
	generated, after, ok := strings.Cut(rest, endMark)
	switch {
	case !ok:
		t.Fatalf("%s lacks one of the lines\n%s%s", pagePath, startMark, endMark)
	case *update:
		if err := os.WriteFile(pagePath, []byte(before+startMark+want+endMark+after), 0o644); err != nil {
			t.Fatal(err)
		}
	case generated != want:
		t.Errorf("%s is not what the registry and exec/%s say: run this test with -update", pagePath, outlinePath)
	}
}

func TestReferenceRefusesFaultyOutlines(t *testing.T) {
	entries := map[string]entry{"sin": {}, "<": {}}
	const sin, less = "sin | sin(0) => 0\n", "< | 1 < 2 => true\n"
	for outline, want := range map[string]string{
		"## A\n" + sin:                                "< has no example",
		"## A\n" + sin + "< | 1 < 2\n":                "< has no example",
		sin + "## A\n" + less:                         "sin has no topic",
		"## A\n" + sin + less + sin:                   "sin is not in the registry, or has a second example",
		"## A\n" + sin + less + "cos | cos(0) => 1\n": "cos is not in the registry",
		"## A\n" + less + "sin | asin(0) => 0\n":      "sin is not used",
		"## A\n" + sin + "< | 1 <= 2 => true\n":       "< is not used",
	} {
		if _, err := reference(outline, entries); !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %s", outline, err, want)
		}
	}
}
