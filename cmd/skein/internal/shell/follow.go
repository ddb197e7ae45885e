package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/cli/client"
	"skein/internal/cli/render"
	"skein/internal/files/writer"
)

// followArguments are a name, which may have quoted parts, and an optional time.
var followArguments = regexp.MustCompile(`^((?:"[^"]*"|[^"\s])+)\s*(.*)$`)

// follow prints the changes of a table until it is interrupted.
func (s *Shell) follow(ctx context.Context, argument string) error {
	parts, out, format := followArguments.FindStringSubmatch(argument), s.output(), s.shown()
	switch {
	case parts == nil:
		return errors.New(`write \follow TABLE [TIME]`)
	case out.file != nil || format.Binary():
		return errors.New(`\follow has no end, so it prints only text, and only to standard output; redirect that to keep the changes`)
	}
	if err := s.accepts(format); err != nil {
		return err
	}
	p := &feedPrinter{to: out, options: writer.Options{Format: format}, fit: s.fit(false)}
	feed := client.Feed{Table: parts[1], After: unquote(parts[2])}
	err := p.print(ctx, s.client, feed)
	// A stream ends when its login expires. Resuming after part of a result would print that part twice.
	for s.client.LogsInAgain(err) && !p.partial && !p.resolved.IsZero() && feed.After != catalog.TimeText(p.resolved) {
		feed.After = catalog.TimeText(p.resolved)
		err = p.print(ctx, s.client, feed)
	}
	if !p.resolved.IsZero() {
		fmt.Fprintf(s.err, "skein: to go on: \\follow %s '%s'\n", parts[1], catalog.TimeText(p.resolved))
	}
	if s.interactive && ctx.Err() != nil {
		return nil
	}
	return cmp.Or(ctx.Err(), err)
}

// feedPrinter prints a stream of changes, as one result for each resolved time.
type feedPrinter struct {
	from     *client.Result
	to       io.Writer
	options  writer.Options
	fit      func() render.Fit
	resolved time.Time // all changes up to it are printed
	partial  bool      // some later changes are printed too
}

// print prints one stream until it fails.
func (p *feedPrinter) print(ctx context.Context, c *client.Client, feed client.Feed) (err error) {
	p.from, err = c.Follow(ctx, feed)
	if err != nil {
		return err
	}
	defer p.from.Close()
	for err == nil {
		err = p.printNext()
	}
	return err
}

// printNext prints the changes up to the next resolved time, and that time. It prints nothing if there are none.
func (p *feedPrinter) printNext() error {
	first, err := p.from.Next()
	if first == nil {
		return cmp.Or(err, io.ErrUnexpectedEOF)
	}
	at, done := client.Resolved(first)
	if !done {
		_, err = render.WriteFitted(p.to, p.options, p.fit, p.from.Schema(), func() (b arrow.RecordBatch, err error) {
			if b, first = first, nil; b != nil || done {
				return b, nil
			}
			if b, err = p.from.Next(); b == nil {
				return nil, cmp.Or(err, io.ErrUnexpectedEOF)
			}
			at, done = client.Resolved(b)
			return b, nil
		})
		p.options.NoHeader = p.options.Format != writer.JSON
	}
	if err == nil {
		p.resolved = at
	}
	p.partial = err != nil
	return err
}
