package shell

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"

	"skein/internal/cli/render"
	"skein/internal/files/textenc"
)

// maxDepth bounds how deep files run other files.
const maxDepth = 16

type command struct {
	name, argument, help string
	run                  func(s *Shell, ctx context.Context, argument string) error
}

// commands returns all backslash commands, in the order that help shows them.
func commands() []command {
	return []command{
		{"d", "[TABLE]", "list tables, or describe one", (*Shell).describe},
		{"dt", "[PATTERN]", "list tables with their size; * and ? stand for any characters", (*Shell).listTables},
		{"dv", "[PATTERN]", "list views", (*Shell).listViews},
		{"dn", "[PATTERN]", "list schemas", (*Shell).listSchemas},
		{"df", "[PATTERN]", "list functions and procedures", (*Shell).listFunctions},
		{"du", "[PATTERN]", "list users", (*Shell).listUsers},
		{"l", "", "list databases", (*Shell).listDatabases},
		{"follow", "TABLE [TIME]", "print the changes of a table from now or a time on, until Ctrl-C", (*Shell).follow},
		{"timing", "[on|off]", "show how long statements take", func(s *Shell, _ context.Context, a string) error { return s.toggle(&s.timing, "timing", a) }},
		{"x", "[on|off]", "show a line per value instead of tables", func(s *Shell, _ context.Context, a string) error { return s.toggle(&s.expanded, "expanded", a) }},
		{"format", "[FORMAT]", "print results as " + strings.Join(render.Formats(), ", "), (*Shell).setFormat},
		{"pager", "[on|off]", "show long results with $SKEIN_PAGER or $PAGER", (*Shell).setPager},
		{"o", "[FILE]", "send results to a file, in the format of its extension; without one, back here", func(s *Shell, _ context.Context, a string) error { return s.redirect(unquote(a)) }},
		{"i", "FILE", "run the statements of a file", (*Shell).include},
		{"?", "", "show this help", (*Shell).help},
		{"q", "", "leave; so does Ctrl-D", func(*Shell, context.Context, string) error { return errQuit }},
	}
}

// command runs a line that begins with a backslash.
func (s *Shell) command(ctx context.Context, line string) error {
	name, argument := cutAny(strings.TrimPrefix(line, `\`), " \t")
	name = strings.TrimSuffix(name, ";")
	argument = strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(argument), ";"))
	for _, c := range commands() {
		if c.name != name {
			continue
		}
		if argument == "" && c.argument != "" && c.argument[0] != '[' {
			return fmt.Errorf(`\%s needs an argument: \%s %s`, name, name, c.argument)
		}
		if argument != "" && c.argument == "" {
			return fmt.Errorf(`\%s takes no argument`, name)
		}
		if err := c.run(s, ctx, argument); err != nil {
			// The error's position would refer to a generated statement that the user did not type.
			var inner *StatementError
			if name != "i" && errors.As(err, &inner) {
				err = inner.Err
			}
			return err
		}
		return nil
	}
	return fmt.Errorf(`there is no command \%s; \? lists them`, name)
}

// toggle sets a boolean option, or inverts it if there is no argument.
func (s *Shell) toggle(value *bool, name, argument string) error {
	switch strings.ToLower(argument) {
	case "":
		*value = !*value
	case "on", "true", "1":
		*value = true
	case "off", "false", "0":
		*value = false
	default:
		return fmt.Errorf("%s is on or off, not %q", name, argument)
	}
	word := "off"
	if *value {
		word = "on"
	}
	return s.say("%s is %s", name, word)
}

func (s *Shell) setFormat(_ context.Context, argument string) error {
	if argument != "" {
		f, err := render.ParseFormat(argument)
		if err != nil {
			return err
		}
		s.format = f
	}
	return s.say("format is %s", s.formatOf(s.output()))
}

func (s *Shell) setPager(_ context.Context, argument string) error {
	if s.pager == "" {
		return errors.New("there is no pager: SKEIN_PAGER and PAGER are empty, or less is not installed")
	}
	return s.toggle(&s.paging, "pager", argument)
}

func (s *Shell) include(ctx context.Context, argument string) error {
	path := unquote(argument)
	if s.depth == maxDepth {
		return fmt.Errorf("%s: files run each other more than %d deep", path, maxDepth)
	}
	text, err := ReadScript(path)
	if err != nil {
		return err
	}
	s.depth++
	defer func() { s.depth-- }()
	if err := s.script(ctx, text); err != nil && !errors.Is(err, errQuit) {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// ReadScript returns the text of a file in UTF-8, UTF-16 or Windows-1252.
func ReadScript(path string) (string, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	return DecodeScript(path, data)
}

// DecodeScript is ReadScript for data from elsewhere. Errors show the name.
func DecodeScript(name string, data []byte) (string, error) {
	text, err := textenc.Script(data)
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

// unquote returns a file name without the quotes around it, if it has any.
func unquote(s string) string {
	if n := len(s); n > 2 && s[0] == s[n-1] && (s[0] == '\'' || s[0] == '"') {
		return strings.ReplaceAll(s[1:n-1], s[:1]+s[:1], s[:1])
	}
	return s
}

func (s *Shell) help(context.Context, string) error {
	t := table.NewWriter()
	t.SetStyle(table.StyleDefault)
	t.Style().Options = table.OptionsNoBordersAndSeparators
	for _, c := range commands() {
		t.AppendRow(table.Row{`\` + c.name + " " + c.argument, c.help})
	}
	width := s.width()
	if width > 0 {
		t.SuppressTrailingSpaces() // they would wrap into empty lines
	}
	const keys = "Statements end with a semicolon and may have several lines; Tab completes, Ctrl-R searches the history,\nCtrl-C cancels."
	return s.say("%s", render.Wrap(keys+"\n\n"+t.Render(), width))
}
