package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"

	"skein/catalog"
	"skein/internal/base/errtext"
	"skein/internal/base/wire"
	"skein/sqlstate"
)

// oneLine shortens an error's text to a single line of limited length.
type oneLine struct{ error }

func (e oneLine) Error() string {
	const most = 600
	text := strings.Join(strings.FieldsFunc(e.error.Error(), func(r rune) bool { return r == '\n' }), "; ")
	if len(text) > most {
		text = text[:most] + " ..."
	}
	return text
}

func (e oneLine) Unwrap() error { return e.error }

// WrapError gives an error of Badger or the file system a SQLSTATE and a hint. The
// format describes the failed operation, as in "writing tablet 7". A nil error stays
// nil.
func WrapError(err error, format string, args ...any) error {
	if err == nil {
		return nil
	}
	doing := fmt.Sprintf(format, args...)
	err = oneLine{err}
	var known *sqlstate.Error
	switch {
	case errors.As(err, &known):
		return fmt.Errorf("%s: %w", doing, err)
	case errors.Is(err, wire.ErrChecksum):
		return sqlstate.New(sqlstate.DataCorrupted, "%s: %w", doing, err).
			WithHint(RebuildHint)
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT), errors.Is(err, syscall.EFBIG), errtext.IsOutOfSpace(err):
		return sqlstate.New(sqlstate.DiskFull, "%s: %w", doing, err).WithHint("Free some space on the data directory's volume.")
	case errors.Is(err, syscall.EACCES), errors.Is(err, syscall.EPERM):
		return sqlstate.New(sqlstate.IOError, "%s: %w", doing, err).
			WithHint("Give the user that runs the node write access to the data directory.")
	case errors.Is(err, syscall.EROFS), errors.Is(err, syscall.EIO), errtext.IsReadOnlyVolume(err):
		return sqlstate.New(sqlstate.IOError, "%s: %w", doing, err).WithHint("Check the data directory's volume.")
	}
	return sqlstate.New(sqlstate.IOError, "%s: %w", doing, err)
}

// RebuildHint is the hint of errors that report a corrupt replica.
const RebuildHint = "If the tablet has other replicas, this one is rebuilt from them. " +
	"Otherwise, restore the table from a backup, or stop the node and see what skein admin salvage can save."

// fileError says what is wrong with a file.
type fileError struct {
	name  string
	cause error
}

func (e *fileError) Error() string { return fmt.Sprintf("file %s: %v", e.name, e.cause) }

func (e *fileError) Unwrap() error { return e.cause }

var errMissing = errors.New("it is missing")

func shortError(valid, synced int64) error {
	return fmt.Errorf("it is valid up to byte %d, but %d bytes were synced", valid, synced)
}

// damagedFile returns the error for a corrupt file of a store.
func damagedFile(dir, name string, err error) error {
	return sqlstate.New(sqlstate.DataCorrupted, "the store in %s is damaged, %w", dir, &fileError{name, oneLine{err}}).
		WithHint("If no other worker has the data, run skein admin salvage or restore a backup.")
}

// readFailed classifies the error of reading a file that the store needs. A wrong permission, for example, is no damage.
func readFailed(dir, name string, err error) error {
	switch {
	case isGone(err):
		return damagedFile(dir, name, errMissing)
	case isLost(err):
		return damagedFile(dir, name, err)
	}
	return err
}

// isLost reports whether a file is missing or has an unreadable sector.
func isLost(err error) bool { return isGone(err) || errors.Is(err, syscall.EIO) }

func isGone(err error) bool { return errors.Is(err, fs.ErrNotExist) }

// LaterRelease returns the error for data that a newer release wrote. The format describes the data.
func LaterRelease(err error, format string, args ...any) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s: %w", fmt.Sprintf(format, args...), err).
		WithHint("Start a release that is not older than the one that wrote the data directory.")
}

// Corrupted returns the error for a corrupt part of a segment.
func Corrupted(tablet catalog.TabletID, segment uint64, what string, err error) error {
	if errors.Is(err, wire.ErrVersion) {
		return LaterRelease(err, "tablet %d, segment %d, %s", tablet, segment, what)
	}
	return sqlstate.New(sqlstate.DataCorrupted, "tablet %d, segment %d, %s is damaged: %w", tablet, segment, what, err).
		WithHint(RebuildHint)
}
