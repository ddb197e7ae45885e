package embedded

import (
	"errors"
	"os"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// Starter is the client that has started this process, and waits for its one line of output.
type Starter struct{ out *os.File }

// Detach detaches the process from its terminal, and closes the inherited descriptors. Only standard error stays open,
// until the Starter has its answer.
func Detach() (*Starter, error) {
	_, _ = syscall.Setsid() // This fails if the client already made the process a session leader.
	closeInherited()
	// A write to a broken pipe kills the process on standard output, but not on a duplicate.
	out, err := unix.FcntlInt(uintptr(syscall.Stdout), unix.F_DUPFD_CLOEXEC, syscall.Stderr+1)
	if err != nil {
		return nil, err
	}
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	return &Starter{os.NewFile(uintptr(out), "stdout")}, errors.Join(redirect(null, syscall.Stdin), redirect(null, syscall.Stdout), null.Close())
}

// closeInherited closes the descriptors that have survived exec. All that Go opens are close-on-exec.
func closeInherited() {
	entries, _ := os.ReadDir("/dev/fd") // If the listing fails, the descriptors stay open.
	for _, e := range entries {
		fd, _ := strconv.Atoi(e.Name())
		if flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0); fd > syscall.Stderr && err == nil && flags&unix.FD_CLOEXEC == 0 {
			_ = syscall.Close(fd)
		}
	}
}

func redirect(f *os.File, fd int) error { return unix.Dup2(int(f.Fd()), fd) }

// Refer sends the client to the lease socket of another server.
func (s *Starter) Refer(lease string) { s.answer(message{Lease: lease}) }

// Accept sends the client to a server of this process, which then lets go of the client's working
// directory and standard error.
func (s *Starter) Accept(server *Server) error {
	if err := errors.Join(os.Chdir("/"), server.log.takeStderr()); err != nil {
		return err
	}
	s.answer(message{Lease: server.leases.path})
	return nil
}

// Fail tells the client why there is no server, unless the client has had its answer.
func (s *Starter) Fail(err error) { s.answer(failure(err)) }

func (s *Starter) answer(m message) {
	if s.out != nil {
		_ = m.write(s.out) // The client may have died. Others may still want the server.
		_ = s.out.Close()
		s.out = nil
	}
}
