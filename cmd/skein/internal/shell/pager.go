package shell

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/term"
)

// paged writes to a terminal directly if the output fits on the screen. Otherwise it starts a pager as soon as the
// output exceeds the screen.
type paged struct {
	terminal *os.File
	command  string
	held     bytes.Buffer
	pager    *exec.Cmd
	in       io.WriteCloser
}

// Write fails with EPIPE once the user has quit the pager.
func (p *paged) Write(b []byte) (int, error) {
	if p.in != nil {
		return p.in.Write(b)
	}
	p.held.Write(b)
	if p.fits() {
		return len(b), nil
	}
	if err := p.start(); err != nil {
		return 0, err
	}
	if _, err := p.in.Write(p.held.Bytes()); err != nil {
		return 0, err
	}
	p.held = bytes.Buffer{}
	return len(b), nil
}

// fits reports whether the buffered output fits on the screen, with room for the prompt and the row count.
func (p *paged) fits() bool {
	_, height, err := term.GetSize(int(p.terminal.Fd()))
	if err != nil || height <= 0 {
		return true
	}
	return bytes.Count(p.held.Bytes(), []byte("\n")) < height-2
}

func (p *paged) start() error {
	p.pager = exec.Command("/bin/sh", "-c", p.command)
	p.pager.Stdout, p.pager.Stderr = p.terminal, os.Stderr
	in, err := p.pager.StdinPipe()
	if err != nil {
		return err
	}
	if err := p.pager.Start(); err != nil {
		return fmt.Errorf("starting the pager %q: %w; \\pager off does without", p.command, err)
	}
	p.in = in
	return nil
}

func (p *paged) finish() error {
	if p.pager == nil {
		_, err := p.terminal.Write(p.held.Bytes())
		return err
	}
	if err := p.in.Close(); err != nil && !errors.Is(err, syscall.EPIPE) && !errors.Is(err, os.ErrClosed) {
		return err
	}
	var exit *exec.ExitError
	if err := p.pager.Wait(); err != nil && !errors.As(err, &exit) {
		return err
	}
	return nil
}

// DefaultPager is the pager of the environment: SKEIN_PAGER, else PAGER, else
// less if it is there. Either variable may be empty, for none.
func DefaultPager() string {
	for _, name := range []string{"SKEIN_PAGER", "PAGER"} {
		if value, ok := os.LookupEnv(name); ok {
			return value
		}
	}
	if _, err := exec.LookPath("less"); err != nil {
		return ""
	}
	// Quit if the text fits, do not wrap lines, and do not clear the screen.
	return "less -SRFX"
}
