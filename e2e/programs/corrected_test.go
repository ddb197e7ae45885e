package programs

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"

	"skein/e2e/internal/harness"
)

var candidatesFile = flag.String("candidates", "", "append an entry in the format of corrected.txt to this file for each unlisted difference")

// difference is a statement with the parts of its outcome that have changed.
type difference struct{ sql, released, now string }

var (
	commentLine = regexp.MustCompile(`(?m)^#.*\n`)
	entry       = regexp.MustCompile(`(?m)^sql: (.+)\nwas: (.+)\nnow: (.+)\noracle: .+\n`)
)

// corrected returns the differences that are no breaks.
var corrected = sync.OnceValues(func() (map[difference]bool, error) {
	file, err := os.ReadFile("testdata/corrected.txt")
	if err != nil {
		return nil, err
	}
	text := commentLine.ReplaceAllString(string(file), "")
	if rest := strings.TrimSpace(entry.ReplaceAllString(text, "")); rest != "" {
		return nil, fmt.Errorf("corrected.txt: an entry needs the lines sql, was, now and oracle, each with a value:\n%.500s", rest)
	}
	listed := map[difference]bool{}
	for _, m := range entry.FindAllStringSubmatch(text, -1) {
		listed[difference{m[1], m[2], m[3]}] = true
	}
	return listed, nil
})

// comparison is a program with its outcomes in a release and today.
type comparison struct {
	setup, program program
	released, now  []outcome
	// rerun runs the program on the release again, which shows the values that vary by themselves.
	rerun func() []outcome
}

// check fails for each difference that corrected.txt does not list.
func (c comparison) check(t *testing.T) {
	listed, err := corrected()
	harness.NoError(t, err)
	again := sync.OnceValue(c.rerun)
	oracle := sync.OnceValue(func() []outcome { return askOracle(t, c.setup, c.program.keepingFailures(c.released)) })
	for i, now := range c.now {
		columns, changed := differs(c.released[i], c.released[i], now)
		if !changed || listed[c.difference(i, columns)] {
			continue
		}
		columns, changed = differs(c.released[i], again()[i], now)
		d := c.difference(i, columns)
		if !changed || listed[d] {
			continue
		}
		text := fmt.Sprintf("sql: %s\nwas: %s\nnow: %s\noracle:", d.sql, d.released, d.now)
		if *oracleURL != "" {
			text += verdict(oracle()[i].describe(columns), d.now)
		}
		t.Errorf("a released program has another outcome. Mend it, or list a correction in corrected.txt:\n%s\n%s", text, now.Message)
		proposeEntry(t, d, text)
	}
}

func (c comparison) difference(i int, columns []int) difference {
	sql := abbreviate(strings.Join(strings.Fields(c.program[i].sql), " "))
	return difference{sql, c.released[i].describe(columns), c.now[i].describe(columns)}
}

// verdict completes an entry only if the oracle has today's value. Any other entry, and any new error, needs a decision.
func verdict(oracle, now string) string {
	if oracle == now && !strings.HasPrefix(now, "error ") {
		return " the same in PostgreSQL"
	}
	return "\n# PostgreSQL: " + oracle
}

// proposed has the differences in the file of candidates. Most appear in several releases.
var proposed sync.Map

func proposeEntry(t *testing.T, d difference, text string) {
	if _, repeated := proposed.LoadOrStore(d, true); repeated || *candidatesFile == "" {
		return
	}
	file, err := os.OpenFile(*candidatesFile, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	harness.NoError(t, err)
	_, err = fmt.Fprintf(file, "\n# %s\n%s\n", t.Name(), text)
	harness.NoError(t, err)
	harness.NoError(t, file.Close())
}
