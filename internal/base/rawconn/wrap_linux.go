//go:build !race

package rawconn

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"unsafe"
)

// maxTransfer bounds the bytes of one system call, because the garbage collector cannot interrupt it.
const maxTransfer = 256 << 10

// wrap returns a connection that behaves like tcp.
func wrap(tcp *net.TCPConn) net.Conn {
	raw, err := tcp.SyscallConn()
	if err != nil { // The connection is invalid, which its first use reports.
		return tcp
	}
	c := &direct{TCPConn: tcp, raw: raw}
	c.in.step, c.out.step = c.in.read, c.out.write
	return c
}

type direct struct {
	*net.TCPConn
	raw     syscall.RawConn
	in, out transfer
}

// transfer is the state of one Read or Write. It lives in the connection, so that a call allocates nothing.
type transfer struct {
	mu    sync.Mutex
	step  func(fd uintptr) (done bool)
	data  []byte
	moved int
	errno syscall.Errno
}

func (t *transfer) call(number, fd uintptr) (moved int) {
	rest := t.data[t.moved:]
	for {
		n, _, errno := syscall.RawSyscall(number, fd, uintptr(unsafe.Pointer(&rest[0])), uintptr(min(len(rest), maxTransfer)))
		t.errno = errno
		if errno == 0 {
			t.moved += int(n)
			return int(n)
		} else if errno != syscall.EINTR {
			return 0
		}
	}
}

func (t *transfer) read(fd uintptr) bool {
	t.call(syscall.SYS_READ, fd)
	return t.errno != syscall.EAGAIN
}

func (t *transfer) write(fd uintptr) bool {
	for t.call(syscall.SYS_WRITE, fd) > 0 && t.moved < len(t.data) {
	}
	return t.errno != syscall.EAGAIN
}

// run moves data, and returns errors in the form of package net.
func (c *direct) run(t *transfer, op string, wait func(syscall.RawConn, func(uintptr) bool) error, data []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.data, t.moved, t.errno = data, 0, 0
	err := wait(c.raw, t.step)
	t.data = nil
	if err == nil && t.errno != 0 {
		err = &net.OpError{Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: os.NewSyscallError(op, t.errno)}
	}
	if failure, ok := err.(*net.OpError); ok {
		failure.Op = op
	}
	return t.moved, err
}

func (c *direct) Read(data []byte) (int, error) {
	if len(data) == 0 {
		return c.TCPConn.Read(data)
	}
	n, err := c.run(&c.in, "read", syscall.RawConn.Read, data)
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

func (c *direct) Write(data []byte) (int, error) {
	if len(data) == 0 {
		return c.TCPConn.Write(data)
	}
	n, err := c.run(&c.out, "write", syscall.RawConn.Write, data)
	if n < len(data) && err == nil {
		return n, io.ErrShortWrite
	}
	return n, err
}
