package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/reeflective/readline"
	"golang.org/x/term"

	"skein/internal/cli/render"
)

// Interactive reads statements and commands from the process's terminal until
// \q or Ctrl-D. Errors are printed and the next statement is read; Ctrl-C cancels
// the running statement on the server, or drops what has been typed.
func (s *Shell) Interactive(ctx context.Context, stdin *os.File) error {
	s.interactive, s.paging = true, s.pager != ""
	editor := s.editor()
	// The editor must leave the terminal as it was, whatever ends the process.
	if state, err := term.GetState(int(stdin.Fd())); err == nil {
		stop := exitOnSignals(func() {
			_ = term.Restore(int(stdin.Fd()), state) // nothing is left to do about it
			s.discard()
		})
		defer stop()
	}
	if err := s.say(`\? lists commands; statements end with a semicolon; \q leaves.`); err != nil {
		return err
	}
	for {
		text, err := editor.Readline()
		switch {
		case errors.Is(err, io.EOF):
			return s.say("")
		case errors.Is(err, readline.ErrInterrupt):
			continue
		case err != nil:
			return fmt.Errorf("reading the terminal: %w", err)
		}
		text = strings.TrimSpace(text)
		if text == "exit" || text == "quit" {
			return nil
		}
		err = s.typed(ctx, text)
		switch {
		case errors.Is(err, errQuit):
			return nil
		case errors.Is(err, context.Canceled): // the terminal shows ^C where the cursor was
			_, err = fmt.Fprintln(s.err, "\ncancelled")
		case err != nil:
			_, err = fmt.Fprintln(s.err, "error:", render.Escape(err.Error()))
		}
		if err != nil {
			return err
		}
	}
}

// typed runs the user's input. An interrupt cancels it.
func (s *Shell) typed(ctx context.Context, text string) error {
	ctx, stop := signal.NotifyContext(context.WithoutCancel(ctx), os.Interrupt)
	defer stop()
	return s.script(ctx, text)
}

// exitOnSignals calls restore and exits when a termination signal arrives.
func exitOnSignals(restore func()) (stop func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGHUP)
	done, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		select {
		case got := <-signals:
			restore()
			os.Exit(128 + int(got.(syscall.Signal)))
		case <-done:
		}
	}()
	return func() {
		signal.Stop(signals)
		close(done)
		<-ended
	}
}

func (s *Shell) editor() *readline.Shell {
	e := readline.NewShell()
	// Not every terminal reports its cursor position, and each prompt begins a line anyway.
	_ = e.Config.Set("cursor-position-probe", false) // fails for unknown names only
	e.Prompt.Primary(func() string { return "skein> " })
	e.Prompt.Secondary(func() string { return "   ... " })
	e.AcceptMultiline = func(line []rune) bool {
		text := strings.TrimSpace(string(line))
		return text == "exit" || text == "quit" || complete(text)
	}
	e.Completer = func(line []rune, cursor int) readline.Completions {
		found := s.names.complete(string(line[:min(cursor, len(line))]))
		found = slices.DeleteFunc(found, func(c candidate) bool { return render.EscapeName(c.text) != c.text })
		values := make([]readline.Completion, len(found))
		for i, c := range found {
			values[i] = readline.Completion{Value: c.text, Display: c.text, Description: c.kind}
		}
		return readline.CompleteRaw(slices.Clip(values))
	}
	if s.history != "" {
		kept, err := openHistory(s.history)
		if err != nil {
			_, _ = fmt.Fprintf(s.err, "the history will not be kept: %v\n", err) // the shell works without
		} else {
			e.History.Add("skein", kept)
		}
	}
	return e
}
