package manual

import (
	"fmt"
	"regexp"
	"strings"

	"skein/internal/cli/client"
)

// page is what a Markdown page asks the test to do.
type page struct {
	flags      []string          // for `skein dev`
	files      map[string]string // by their path beneath the file root
	statements []statement
	skipped    int // blocks
}

// statement is one statement of a page, with the outcome that the page shows.
type statement struct {
	line  int
	sql   string
	shows form
	want  string
	// The result is a time, for which this constant stands in the later statements.
	past string
}

// form is a way to show an outcome.
type form int

const (
	nothing form = iota // The statement must only succeed.
	inline              // values with " | " between columns and "; " between rows, or "no rows"
	lines               // the same with a line per row
	table               // as `skein sql` prints it
	failure             // a SQLSTATE
)

var (
	outcomeComment = regexp.MustCompile(`^\s*-- (?:returns (.*)|fails with (\w{5})\b.*)`)
	anyOutcome     = regexp.MustCompile(`-- (returns|fails with) `)
	resultHeader   = regexp.MustCompile(`^\| Expression \| Result \|`)
	resultRow      = regexp.MustCompile("^\\| `([^`]+)` \\| (Fails with )?`([^`]*)`")
	exampleHeader  = regexp.MustCompile(`^\| Signature \| Description \| Example \|$`)
	exampleCell    = regexp.MustCompile("\\| `([^`]+)` → (Fails with )?(?:`([^`]+)`|empty text) \\|$")
	directive      = regexp.MustCompile(`(?s)^<!-- (setup|skip|file|server|past)\b:?[ \t]*([^\n]*)\n?(.*)$`)
)

// parser reads a page line by line.
type parser struct {
	page
	lines []string
	next  int  // the index of the next line, and so the number of the last one
	skip  bool // the next sql block
	// The last code block is an sql block that runs, and this is its first statement. Otherwise -1.
	block    int
	adjacent bool // Only blank lines have followed that block.
}

func parsePage(text string) (page, error) {
	p := parser{page: page{files: map[string]string{}}, lines: strings.Split(text, "\n"), block: -1}
	for p.next < len(p.lines) {
		raw := p.lines[p.next]
		p.next++
		line, number := strings.TrimSpace(raw), p.next
		var err error
		switch {
		case strings.HasPrefix(line, "```"):
			err = p.codeBlock(raw)
		case strings.HasPrefix(line, "<!--"):
			err = p.comment(line)
		case resultHeader.MatchString(line):
			err = p.resultTable(resultRow)
		case exampleHeader.MatchString(line):
			err = p.resultTable(exampleCell)
		case line != "":
			p.adjacent = false
		}
		if err != nil {
			return page{}, fmt.Errorf("line %d: %w", number, err)
		}
	}
	return p.page, nil
}

func (p *parser) codeBlock(fence string) error {
	indent, info, _ := strings.Cut(fence, "```")
	language, _, _ := strings.Cut(strings.ToLower(strings.TrimSpace(info)), " ")
	first, body := p.next+1, ""
	for ; ; p.next++ {
		if p.next == len(p.lines) {
			return fmt.Errorf("the code block does not end")
		}
		if strings.TrimSpace(p.lines[p.next]) == "```" {
			break
		}
		body += strings.TrimPrefix(p.lines[p.next], indent) + "\n"
	}
	p.next++
	block, adjacent := p.block, p.adjacent
	p.block, p.adjacent = -1, false
	switch {
	case language == "sql" && p.skip:
		p.skip = false
		p.skipped++
	case language == "sql":
		p.block, p.adjacent = len(p.statements), true
		return p.script(body, first)
	case p.skip:
		return fmt.Errorf("a skip comment must precede an sql block")
	case block >= 0 && strings.HasPrefix(body, "┌"):
		return p.output(block, table, body)
	case adjacent && language == "text":
		return p.output(block, lines, body)
	}
	return nil
}

// script adds the statements of a text that starts on a line.
func (p *parser) script(text string, line int) error {
	for {
		start := client.SkipBlank(text)
		blank := text[:len(text)-len(start)]
		sql, rest, _ := client.NextStatement(start)
		if anyOutcome.MatchString(blank + sql) {
			return fmt.Errorf("an outcome must directly follow the semicolon of its statement")
		}
		if start == "" {
			return nil
		}
		s := statement{line: line + strings.Count(blank, "\n"), sql: sql}
		if m := outcomeComment.FindStringSubmatch(rest); m != nil {
			s.shows, s.want = inline, strings.TrimSpace(m[1])
			if m[2] != "" {
				s.shows, s.want = failure, m[2]
			}
			rest = rest[len(m[0]):]
		}
		p.statements = append(p.statements, s)
		line += strings.Count(text[:len(text)-len(rest)], "\n")
		text = rest
	}
}

// output records the outcome of a block's last statement.
func (p *parser) output(block int, shows form, text string) error {
	last := len(p.statements) - 1
	if last < block || p.statements[last].shows != nothing {
		return fmt.Errorf("the output has no statement")
	}
	p.statements[last].shows, p.statements[last].want = shows, strings.TrimRight(text, "\n")
	return nil
}

func (p *parser) comment(text string) error {
	line := p.next
	for ; !strings.Contains(text, "-->"); p.next++ {
		if p.next == len(p.lines) {
			return fmt.Errorf("the comment does not end")
		}
		text += "\n" + p.lines[p.next]
	}
	text, _, _ = strings.Cut(text, "-->")
	m := directive.FindStringSubmatch(text)
	if m == nil {
		return nil
	}
	argument, body := strings.TrimSpace(m[2]), m[3]
	if argument == "" && m[1] != "setup" {
		return fmt.Errorf("the %s comment is empty", m[1])
	}
	switch m[1] {
	case "setup":
		p.block, p.adjacent = -1, false
		return p.script(argument+"\n"+body, line)
	case "skip":
		p.skip = true
	case "past":
		p.statements = append(p.statements, statement{line: line, sql: "SELECT now()::text", past: argument})
	case "file":
		p.files[argument] = body
	case "server":
		p.flags = append(p.flags, strings.Fields(argument)...)
	}
	return nil
}

// resultTable reads the rows beneath the header of a table of expressions.
// The groups of the pattern are the expression, the words for a failure, and the result.
func (p *parser) resultTable(row *regexp.Regexp) error {
	p.block, p.adjacent = -1, false
	unescape := strings.NewReplacer(`\|`, "|").Replace
	for p.next++; p.next < len(p.lines) && strings.HasPrefix(strings.TrimSpace(p.lines[p.next]), "|"); p.next++ {
		m := row.FindStringSubmatch(strings.TrimSpace(p.lines[p.next]))
		if m == nil {
			return fmt.Errorf("the row on line %d lacks an expression or a result", p.next+1)
		}
		s := statement{line: p.next + 1, sql: "SELECT " + unescape(m[1]), shows: inline, want: unescape(m[3])}
		if m[2] != "" {
			s.shows = failure
		}
		p.statements = append(p.statements, s)
	}
	return nil
}
