package shell

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/term"

	"skein/cmd/skein/internal/outfile"
	"skein/internal/cli/render"
	"skein/internal/files/writer"
)

// output is where results go: standard output or a file.
type output struct {
	name    string
	to      io.Writer
	file    *outfile.File  // nil for standard output
	implied writer.Options // implied by the file's name
	// terminal and regular give the kind of the destination. A pipe is neither.
	terminal, regular bool

	bytes  atomic.Int64  // written so far; the progress bar reads it
	binary render.Format // of the result in it, if that is binary
}

func standardOutput(w io.Writer) *output {
	o := &output{name: "standard output", to: w}
	if f, ok := w.(*os.File); ok {
		o.inspect(f)
	}
	return o
}

func createOutput(path string) (*output, error) {
	f, err := outfile.Create(path)
	if err != nil {
		return nil, err
	}
	o := &output{name: path, to: f, file: f, regular: true}
	o.implied, _ = writer.OptionsFor(path)
	if strings.EqualFold(filepath.Ext(path), ".md") {
		o.implied.Format = render.Markdown
	}
	if direct := f.Direct(); direct != nil {
		o.inspect(direct)
	}
	return o, nil
}

func (o *output) inspect(f *os.File) {
	info, err := f.Stat()
	o.terminal, o.regular = isTerminal(f), err == nil && info.Mode().IsRegular()
}

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

func (o *output) Write(p []byte) (int, error) {
	n, err := o.to.Write(p)
	o.bytes.Add(int64(n))
	return n, err
}

// foreignExtensions are the extensions of formats that Skein does not write.
var foreignExtensions = []string{".xls", ".xlsm", ".xlsb", ".ods", ".orc", ".avro", ".zip", ".bz2", ".xz", ".lz4"}

// accepts fails if a result in a format would make the current output unreadable.
func (s *Shell) accepts(format render.Format) error {
	o := s.output()
	const advice = "combine the queries with UNION ALL, or put \\o FILE before each"
	switch {
	case o.terminal && format.Binary():
		return fmt.Errorf("format %s is not for terminals; send it to a file with -o or \\o, or choose another format", format)
	case o.terminal:
		return nil
	case s.format == "" && slices.Contains(foreignExtensions, strings.ToLower(filepath.Ext(o.name))):
		return fmt.Errorf("%s: Skein does not write %s files; use .parquet, .csv, .csv.gz or .xlsx", o.name, filepath.Ext(o.name))
	case o.binary != "":
		return fmt.Errorf("%s already has a result, and format %s holds only one; %s", o.name, o.binary, advice)
	case format.Binary() && o.bytes.Load() > 0:
		return fmt.Errorf("%s already has text, which format %s cannot follow; start a file with \\o FILE", o.name, format)
	}
	return nil
}

// add writes one result, which body prints. After a failure, a file is as it was before.
func (o *output) add(format render.Format, body func(io.Writer, writer.Options) error) error {
	before := o.bytes.Load()
	err := o.compress(format, body)
	if err == nil && o.file != nil {
		err = o.file.Keep()
	}
	if err != nil && o.file != nil && o.file.Undo() {
		o.bytes.Store(before)
	} else if format.Binary() && o.bytes.Load() > before {
		o.binary = format
	}
	return err
}

// compress makes each result a gzip member or zstd frame. Readers join them.
func (o *output) compress(format render.Format, body func(io.Writer, writer.Options) error) error {
	if o.implied.Compression == "" || !render.ForPeople(format) {
		return body(o, writer.Options{Format: format, Compression: o.implied.Compression})
	}
	stream, err := writer.Compress(o, o.implied.Compression)
	if err != nil {
		return err
	}
	if err := body(stream, writer.Options{Format: format}); err != nil {
		return err
	}
	return stream.Close()
}

func (s *Shell) output() *output {
	if o := s.redirected.Load(); o != nil {
		return o
	}
	return s.base
}

// SetOutput sends results to a file in place of standard output. Call it before the first
// statement.
func (s *Shell) SetOutput(path string) error {
	o, err := createOutput(path)
	if err == nil {
		s.base = o
	}
	return err
}

// redirect completes the file of \o and starts another, unless path is "".
func (s *Shell) redirect(path string) error {
	if err := s.complete(s.redirected.Swap(nil)); err != nil || path == "" {
		return err
	}
	o, err := createOutput(path)
	s.redirected.Store(o)
	return err
}

// complete gives the file of an output its name and closes it.
func (s *Shell) complete(o *output) (err error) {
	if o == nil || o.file == nil {
		return nil
	}
	defer func() { err = errors.Join(err, o.file.Close()) }()
	if o.bytes.Load() == 0 {
		if s.formatOf(o).Binary() { // an empty file would be invalid
			_, err = fmt.Fprintf(s.err, "no statement had a result, so %s was not written\n", render.EscapeName(o.name))
			return err
		}
		if err := o.add(render.Table, func(io.Writer, writer.Options) error { return nil }); err != nil {
			return err
		}
	}
	return o.file.Publish()
}

// Close completes the output files if ok is set. Otherwise it discards them.
func (s *Shell) Close(ok bool) (err error) {
	for _, o := range []*output{s.redirected.Swap(nil), s.base} {
		switch {
		case ok && err == nil:
			err = s.complete(o)
		case o != nil && o.file != nil:
			err = errors.Join(err, o.file.Close())
		}
	}
	return err
}

// discard removes temporary files. Another goroutine may call it before the process exits.
func (s *Shell) discard() {
	for _, o := range []*output{s.redirected.Load(), s.base} {
		if o != nil && o.file != nil {
			o.file.Discard()
		}
	}
}
