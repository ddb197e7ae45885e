package shell

import (
	"os"
	"regexp"
	"strconv"

	"golang.org/x/term"

	"skein/internal/cli/client"
	"skein/internal/cli/render"
)

var describingStatement = regexp.MustCompile(`(?i)^(explain|show|describe|desc)\b`)

// describes reports whether a statement returns a plan or a definition, which is of use only in full.
func describes(statement string) bool {
	return describingStatement.MatchString(client.SkipBlank(statement))
}

// fit returns a function that says how a table is fitted to the output at the time of the call.
func (s *Shell) fit(wrap bool) func() render.Fit {
	hint := "--format expanded shows everything."
	if s.interactive {
		hint = `\x or \format csv shows everything.`
	}
	return func() render.Fit { return render.Fit{Width: s.width(), Wrap: wrap, Hint: hint} }
}

// width returns the width that lines in the current output must fit now, or 0 for any width.
func (s *Shell) width() int {
	isAtTerminal := s.output() == s.stdout && s.stdout.terminal
	if !s.fits || !isAtTerminal {
		return 0
	}
	return terminalWidth(s.stdout.to.(*os.File))
}

// terminalWidth returns the width that a terminal reports, else that of the variable COLUMNS, else 0.
func terminalWidth(terminal *os.File) int {
	if width, _, err := term.GetSize(int(terminal.Fd())); err == nil && width > 0 {
		return width
	}
	if width, err := strconv.ParseUint(os.Getenv("COLUMNS"), 10, 16); err == nil {
		return int(width)
	}
	return 0
}
