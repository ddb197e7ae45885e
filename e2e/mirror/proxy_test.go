package mirror

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"

	"skein/e2e/internal/harness"
)

// tap sends later mirrors through a proxy. It shows see each chunk from PostgreSQL, with the number of bytes so far.
// All connections stall during a call. A chunk starts with the end of the previous one, so no short text is split.
func (p *pair) tap(see func(chunk []byte, total int)) {
	const overlap = 64
	listener := harness.ListenAt(p.t, "127.0.0.1:0")
	p.t.Cleanup(func() { _ = listener.Close() })
	address := "127.0.0.1:" + p.Port
	p.source = strings.Replace(cmp.Or(p.source, p.URL()), address, listener.Addr().String(), 1)
	var mu sync.Mutex
	total := 0
	serve := func(mirror net.Conn) {
		defer mirror.Close()
		server, err := net.Dial("tcp", address)
		if err != nil {
			return
		}
		go func() {
			defer server.Close()
			_, _ = io.Copy(server, mirror) // it ends with either side
		}()
		for buffer := make([]byte, 64<<10); ; {
			n, err := server.Read(buffer[overlap:])
			if err != nil {
				return
			}
			mu.Lock()
			total += n
			see(buffer[:overlap+n], total)
			mu.Unlock()
			if _, err := mirror.Write(buffer[overlap : overlap+n]); err != nil {
				return
			}
			copy(buffer, buffer[n:overlap+n])
		}
	}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go serve(conn)
		}
	}()
}

// breakAt stalls PostgreSQL's answers at the first occurrence of a text.
// The result waits for that moment, runs an action, and lets the answers pass.
func (p *pair) breakAt(text string) func(action func()) {
	var reached atomic.Bool
	stall, pass := context.WithCancel(p.t.Context())
	p.tap(func(chunk []byte, _ int) {
		if bytes.Contains(chunk, []byte(text)) {
			reached.Store(true)
			<-stall.Done()
		}
	})
	return func(action func()) {
		p.t.Helper()
		defer pass()
		p.eventually(text, func(context.Context) error {
			if !reached.Load() {
				return errors.New("PostgreSQL has not sent it")
			}
			return nil
		})
		action()
	}
}

// keepSecret fails the test if PostgreSQL sends the secret to a mirror, or never sends the public text.
func (p *pair) keepSecret(secret, public string) {
	var leaked, seen atomic.Bool
	p.tap(func(chunk []byte, _ int) {
		leaked.CompareAndSwap(false, bytes.Contains(chunk, []byte(secret)))
		seen.CompareAndSwap(false, bytes.Contains(chunk, []byte(public)))
	})
	p.t.Cleanup(func() {
		if leaked.Load() || !seen.Load() {
			p.t.Errorf("PostgreSQL has sent the secret: %v; the public text: %v", leaked.Load(), seen.Load())
		}
	})
}
