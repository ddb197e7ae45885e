package embedded

import (
	"errors"
	"os"
	"sync"
	"syscall"
)

// maxLogBytes bounds the log, and the previous one beside it.
const maxLogBytes = 1 << 20

// boundedLog appends to a file, which it renames when it is full. It is safe for concurrent use.
type boundedLog struct {
	path string

	mu     sync.Mutex
	file   *os.File
	size   int64
	stderr bool // the process's standard error follows the file
}

func openLog(path string) (*boundedLog, error) {
	l := &boundedLog{path: path}
	return l, l.open()
}

func (l *boundedLog) open() error {
	f, err := os.OpenFile(l.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil && l.stderr {
		err = redirect(f, syscall.Stderr)
	}
	if err != nil {
		return errors.Join(err, f.Close())
	}
	old := l.file
	l.file, l.size = f, info.Size()
	if old == nil {
		return nil
	}
	return old.Close()
}

// Write implements io.Writer. It drops the record if a full log cannot be replaced.
func (l *boundedLog) Write(record []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.size > 0 && l.size+int64(len(record)) > maxLogBytes {
		_ = os.Rename(l.path, l.path+".1") // The user may have deleted the file.
		if err := l.open(); err != nil || l.size >= maxLogBytes {
			return 0, errors.Join(errors.New("the log is full"), err)
		}
	}
	n, err := l.file.Write(record)
	l.size += int64(n)
	return n, err
}

// takeStderr makes the runtime's report of a crash go to the log.
func (l *boundedLog) takeStderr() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stderr = true
	return redirect(l.file, syscall.Stderr)
}

func (l *boundedLog) close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.file.Close()
}
