package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/cmd/skein/internal/progress"
	"skein/internal/cli/client"
	"skein/internal/cli/render"
	"skein/internal/files/writer"
)

// formatOf returns the format of results in an output: the chosen one, else the one that
// its name implies, else a table.
func (s *Shell) formatOf(o *output) render.Format {
	switch {
	case s.format != "":
		return s.format
	case o.implied.Format != "":
		return o.implied.Format
	}
	return render.Table
}

func (s *Shell) shown() render.Format {
	format := s.formatOf(s.output())
	if s.expanded && format == render.Table {
		return render.Expanded
	}
	return format
}

// printOptions say how the result of a statement is printed.
type printOptions struct {
	summary bool // the number of rows follows them
	wrap    bool // a terminal shows long values in full
}

// print runs a statement and prints its rows.
func (s *Shell) print(ctx context.Context, statement string, o printOptions) error {
	began := time.Now()
	r, err := s.client.Run(ctx, statement)
	if err != nil {
		return &StatementError{statement, err}
	}
	defer r.Close()
	s.names.ran(statement)
	defer s.showNotices(r) // after the rows, which would scroll them away
	summary := "done"
	switch {
	case r.Schema() != nil:
		if err := s.accepts(s.shown()); err != nil {
			return err
		}
		n, err := s.rows(ctx, r, s.fit(o.wrap))
		if errors.Is(err, syscall.EPIPE) && s.paged() {
			return nil // the user left the pager
		}
		if err != nil {
			return &StatementError{statement, err}
		}
		summary = rows(n)
	case r.Affected() > 0:
		summary = rows(r.Affected())
	}
	if s.quiet || !o.summary || !render.ForPeople(s.shown()) && !s.showsProgress() {
		return nil
	}
	if s.timing {
		summary += fmt.Sprintf(" (%.1f ms)", float64(time.Since(began).Microseconds())/1000)
	}
	if render.ForPeople(s.shown()) {
		return s.say("%s", summary)
	}
	_, err = fmt.Fprintln(s.err, summary)
	return err
}

func (s *Shell) showNotices(r *client.Result) {
	for _, text := range r.Notices() {
		fmt.Fprintln(s.err, "skein: notice: "+text)
	}
}

func rows(n int64) string {
	if n == 1 {
		return "1 row"
	}
	return fmt.Sprintf("%d rows", n)
}

func (s *Shell) paged() bool { return s.paging && s.output() == s.stdout && s.stdout.terminal }

// showsProgress reports whether a person waits for a file. The other end of a pipe may be
// a program that draws on the same terminal.
func (s *Shell) showsProgress() bool { return !s.quiet && s.output().regular && isTerminal(s.err) }

// rows prints the rows of a result and returns their number.
func (s *Shell) rows(ctx context.Context, r *client.Result, fit func() render.Fit) (int64, error) {
	out, format := s.output(), s.shown()
	if s.paged() {
		return s.page(format, fit, r)
	}
	var n atomic.Int64
	if s.showsProgress() {
		bar := progress.Start(s.err, render.EscapeName(out.name), func() progress.State {
			return progress.State{Bytes: out.bytes.Load(), Rows: n.Load()}
		})
		defer bar.Stop()
	}
	err := s.add(format, func(w io.Writer, o writer.Options) error {
		_, err := render.WriteFitted(w, o, fit, r.Schema(), func() (arrow.RecordBatch, error) {
			b, err := r.Next()
			if b != nil {
				n.Add(b.NumRows())
			}
			if err == nil {
				err = ctx.Err() // received batches outlast a cancellation
			}
			return b, err
		})
		return err
	})
	return n.Load(), err
}

func (s *Shell) page(format render.Format, fit func() render.Fit, r *client.Result) (int64, error) {
	p := &paged{terminal: s.stdout.to.(*os.File), command: s.pager}
	n, err := render.WriteFitted(p, writer.Options{Format: format}, fit, r.Schema(), r.Next)
	if finishErr := p.finish(); err == nil {
		err = finishErr
	}
	return n, err
}

// add writes to the current output. An interactive user can open the file right after.
func (s *Shell) add(format render.Format, body func(io.Writer, writer.Options) error) error {
	out := s.output()
	if err := out.add(format, body); err != nil || !s.interactive || out.file == nil {
		return err
	}
	return out.file.Publish()
}

// caption prints text that belongs to a table, such as its title.
func (s *Shell) caption(format string, args ...any) error {
	if err := s.accepts(render.Table); err != nil {
		return err
	}
	text := render.Escape(fmt.Sprintf(format, args...))
	if s.shown() == render.Table {
		text = render.Wrap(text, s.width())
	}
	return s.add(render.Table, func(w io.Writer, _ writer.Options) error {
		_, err := fmt.Fprintln(w, text)
		return err
	})
}

// say prints a message. It goes to standard error with -o, and beside binary output.
func (s *Shell) say(format string, args ...any) error {
	var to io.Writer = s.stdout
	if s.base != s.stdout || s.stdout.binary != "" || s.formatOf(s.stdout).Binary() {
		to = s.err
	}
	_, err := fmt.Fprintf(to, format+"\n", args...)
	return err
}
