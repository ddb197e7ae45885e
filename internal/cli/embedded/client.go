package embedded

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"skein/sqlstate"
)

const (
	// leaseTimeout bounds the retries while servers are stopping, and leasePause is the delay between retries.
	leaseTimeout = time.Minute
	leasePause   = 10 * time.Millisecond
)

// Lease keeps a server running. It is safe for concurrent use.
type Lease struct {
	Flight string // the path of the Unix socket that serves this lease's Flight calls
	PID    int    // of the server

	conn       *net.UnixConn
	ended      chan struct{}
	cause      error // set before ended is closed
	fromServer bool  // the server sent the cause
}

// Open takes a lease on the server of a database, which is a directory or InMemory. It starts
// that server with the program binary if there is none. The caller must Close the Lease.
func Open(ctx context.Context, binary, data string) (*Lease, error) {
	for began := time.Now(); ; time.Sleep(leasePause) {
		path, err := start(ctx, binary, data)
		if err != nil {
			return nil, err
		}
		l, err := take(ctx, path)
		if _, refused := errors.AsType[*sqlstate.Error](err); err == nil || refused {
			return l, err
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if time.Since(began) > leaseTimeout {
			return nil, sqlstate.New(sqlstate.CannotConnectNow, "the server of %s does not accept connections: %w", data, err)
		}
	}
}

// start runs `skein embedded`, and returns the lease socket that it names.
func start(ctx context.Context, binary, data string) (string, error) {
	cmd := exec.Command(binary, "embedded", "--data="+data)
	var stderr bytes.Buffer
	cmd.Stderr, cmd.SysProcAttr = &stderr, &syscall.SysProcAttr{Setsid: true}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return "", fmt.Errorf("starting the server of %s: %w", data, err)
	}
	defer context.AfterFunc(ctx, func() { _ = out.Close() })()
	answer, err := readMessage(newReader(out))
	if err != nil && ctx.Err() == nil {
		exit := cmd.Wait()
		return "", fmt.Errorf("the server of %s has not started (%v): %s", data, exit, strings.TrimSpace(stderr.String()))
	}
	go func() { _ = cmd.Wait() }() // It ends with the server, which other clients may keep running.
	return answer.Lease, errors.Join(context.Cause(ctx), answer.err())
}

// take takes a lease at a socket. Only a refusal by the server has a SQLSTATE.
func take(ctx context.Context, path string) (*Lease, error) {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	lines := newReader(conn)
	greeting, err := readMessage(lines)
	if err = errors.Join(err, greeting.err()); err != nil {
		_ = conn.Close() // nothing was sent
		return nil, err
	}
	l := &Lease{Flight: greeting.Flight, PID: greeting.PID, conn: conn, ended: make(chan struct{})}
	go func() {
		defer close(l.ended)
		last, _ := readMessage(lines) // The server sends a last message only after an error.
		l.cause, l.fromServer = last.err(), last.Error != ""
		if !l.fromServer {
			l.cause = sqlstate.New(sqlstate.ConnectionFailure, "the database's server (process %d) was killed or has crashed", l.PID).
				WithHint("Its log is %s.", greeting.Log)
		}
	}()
	return l, nil
}

// Ended returns a channel that is closed when the lease has ended.
func (l *Lease) Ended() <-chan struct{} { return l.ended }

// Cause waits until a lease that was not closed has ended, and says why it has.
func (l *Lease) Cause() error {
	<-l.ended
	return l.cause
}

// Close ends the lease, and waits until the server has ended its sessions. After the last lease, it
// also waits until the directory is released. It returns the error with which the server has ended.
func (l *Lease) Close() error {
	_ = l.conn.CloseWrite() // The server may have gone.
	<-l.ended
	if _ = l.conn.Close(); l.fromServer {
		return l.cause
	}
	return nil
}
