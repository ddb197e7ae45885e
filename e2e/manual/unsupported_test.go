package manual

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

const (
	unsupportedFile = "testdata/unsupported.sql"
	phraseMark      = "--: "
	notSupported    = "0A000"
	unknownFunction = "42883"
)

// TestUnsupportedFeatures checks that the server refuses what docs/sql/differences.md lists as unsupported.
// When a feature arrives, remove it from the page and from unsupportedFile.
func TestUnsupportedFeatures(t *testing.T) {
	t.Parallel()
	p, phrases := readUnsupported(t)
	sentences := unsupportedSentences(t)
	for _, phrase := range phrases {
		if !slices.ContainsFunc(sentences, func(sentence string) bool { return strings.Contains(sentence, phrase) }) {
			t.Errorf("docs/sql/differences.md does not list %q", phrase)
		}
	}
	for _, sentence := range sentences {
		if !slices.ContainsFunc(phrases, func(phrase string) bool { return strings.Contains(sentence, phrase) }) {
			t.Errorf("%s has no phrase of %q", unsupportedFile, sentence)
		}
	}
	for _, fault := range p.run(t) {
		t.Errorf("%s:%s", unsupportedFile, fault)
	}
}

// readUnsupported returns the phrases of unsupportedFile, and a page on which each statement below a phrase must fail.
func readUnsupported(t *testing.T) (_ page, phrases []string) {
	text, err := os.ReadFile(unsupportedFile)
	harness.NoError(t, err)
	parts := strings.Split(string(text), "\n"+phraseMark)
	var p parser
	harness.NoError(t, p.script(parts[0], 1))
	line := 1 + strings.Count(parts[0], "\n") // the last one so far
	for _, part := range parts[1:] {
		phrase, script, _ := strings.Cut(part, "\n")
		first := len(p.statements)
		harness.NoError(t, p.script(script, line+2))
		if phrase == "" || len(p.statements) == first {
			t.Errorf("%s:%d: want a phrase and its statements", unsupportedFile, line+1)
		}
		for i := first; i < len(p.statements); i++ {
			switch s := &p.statements[i]; {
			case s.shows == nothing:
				s.shows, s.want = failure, notSupported
			case s.shows != failure || s.want != unknownFunction:
				t.Errorf("%s:%d: the only other outcome is to fail with %s", unsupportedFile, s.line, unknownFunction)
			}
		}
		phrases, line = append(phrases, phrase), line+1+strings.Count(part, "\n")
	}
	return p.page, phrases
}

var (
	// An item may begin with a bold topic, and continue on indented lines.
	listItem    = regexp.MustCompile(`(?m)^- (?:\*\*[^*]+\*\* )?(.*(?:\n +\S.*)*)`)
	link        = regexp.MustCompile(`\[([^\[\]]+)\]\([^)]+\)`)
	sentenceEnd = regexp.MustCompile(`\.( |$)`)
)

// unsupportedSentences returns the sentences of the lists in the section, with the text of each link in its place.
func unsupportedSentences(t *testing.T) (sentences []string) {
	_, section, _ := strings.Cut(readPage(t, "sql/differences.md"), "\n## Unsupported features\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, item := range listItem.FindAllStringSubmatch(section, -1) {
		text := link.ReplaceAllString(strings.Join(strings.Fields(item[1]), " "), "$1")
		sentences = append(sentences, sentenceEnd.Split(text, -1)...)
	}
	return slices.DeleteFunc(sentences, func(s string) bool { return s == "" })
}
