package shell

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"

	"skein/internal/cli/client"
	"skein/internal/cli/render"
)

// Options are what a Shell starts with.
type Options struct {
	// Format may be empty. The name of the output file then decides, or it is a table.
	Format render.Format
	// Out receives results, Err errors and progress.
	Out, Err io.Writer
	// Quiet prints no numbers of rows and no times.
	Quiet bool
	// Fit fits tables to the width of Out, if that is a terminal.
	Fit bool
	// History is the file that statements typed at a terminal are kept in; "" for
	// none.
	History string
	// Pager is the command that long results are shown with at a terminal; "" for
	// none.
	Pager string
}

// Shell runs statements and backslash commands, and holds the settings of those commands. Use it from one goroutine.
type Shell struct {
	client *client.Client
	format render.Format // of --format or \format, or empty
	// expanded shows tables with a line per value.
	expanded bool
	timing   bool
	quiet    bool
	fits     bool
	err      io.Writer
	// Results go to redirected after \o FILE, otherwise to base. That is stdout or the
	// file of -o.
	stdout, base *output
	redirected   atomic.Pointer[output]
	interactive  bool
	pager        string
	paging       bool
	history      string
	depth        int // of \i
	names        names
	// began says that a transaction may be open.
	began bool
}

// New returns a shell over a connection, which the caller still owns.
func New(c *client.Client, o Options) *Shell {
	stdout := standardOutput(o.Out)
	return &Shell{
		client: c, format: o.Format, timing: true, quiet: o.Quiet, fits: o.Fit, stdout: stdout, base: stdout, err: o.Err,
		pager: o.Pager, history: o.History, names: names{client: c},
	}
}

var errQuit = errors.New("quit")

// Script runs all statements and commands of a text in order, up to the first
// error; the last statement needs no semicolon. The error is a *StatementError
// where a statement failed.
func (s *Shell) Script(ctx context.Context, text string) error {
	err := s.script(ctx, text)
	if errors.Is(err, errQuit) {
		return nil
	}
	return err
}

func (s *Shell) script(ctx context.Context, text string) error {
	for {
		it, rest := next(text)
		if it.text == "" && rest == "" {
			return nil
		}
		if err := s.item(ctx, it); err != nil {
			return err
		}
		text = rest
	}
}

// item is one statement or command of a script.
type item struct {
	text    string // "" for an empty statement
	command bool   // a backslash command
	// ended: a semicolon followed, or the end of a command's line.
	ended bool
}

// next takes the first item off a script.
func next(script string) (item, string) {
	begin := client.SkipBlank(script)
	// Joined files keep their byte order marks, and DOS editors end a file with Ctrl-Z.
	if rest := strings.TrimLeft(begin, "\ufeff\x1a"); rest != begin {
		return item{ended: true}, rest
	}
	if strings.HasPrefix(begin, `\`) {
		line, rest := cutAny(begin, "\r\n")
		return item{text: strings.TrimSpace(line), command: true, ended: true}, rest
	}
	statement, rest, ended := client.NextStatement(script)
	return item{text: statement, ended: ended}, rest
}

func cutAny(s, separators string) (before, after string) {
	if i := strings.IndexAny(s, separators); i >= 0 {
		return s[:i], s[i+1:]
	}
	return s, ""
}

// complete reports whether every statement of a text is terminated.
func complete(text string) bool {
	for {
		it, rest := next(text)
		switch {
		case it.text == "" && rest == "":
			return true
		case !it.ended:
			return false
		}
		text = rest
	}
}

func (s *Shell) item(ctx context.Context, it item) error {
	switch {
	case it.text == "":
		return nil
	case it.command:
		return s.command(ctx, it.text)
	}
	err := s.print(ctx, it.text, printOptions{summary: true, wrap: describes(it.text)})
	s.followTransaction(it.text, err)
	return err
}

// StatementError is an error with the statement that it is about.
type StatementError struct {
	Statement string
	Err       error
}

// Error is the error's text, followed by the place in the statement where that
// is known.
func (e *StatementError) Error() string {
	text := e.Err.Error()
	if mark := caret(e.Statement, position(e.Err)); mark != "" {
		text += "\n" + mark
		if stray := strayCharacter(e.Statement); stray != "" {
			text += "\n" + stray
		}
	}
	return text
}

// Unwrap returns the error without the place.
func (e *StatementError) Unwrap() error { return e.Err }
