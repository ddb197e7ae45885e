// Package archive keeps the log of changes that lies beside the base backups of a location, and decides what may be
// deleted from it. docs/internals/archive.md describes the files and the protocol.
//
// Any number of processes may use one location, and each may pause or die between any two requests. They take no lock.
// The package needs only an exclusive write, and listings that show every file that exists throughout the listing.
// Only the bodies of records need a private key.
package archive

import (
	"context"
	"crypto/rand"
	"fmt"
	"path"
	"regexp"
	"strconv"
	"strings"
	"time"

	"skein/cmd/skein/internal/backupstore"
	"skein/sqlstate"
)

const (
	logFolder   = "archive/log/"
	rowsFolder  = "archive/rows/"
	basesFolder = "archive/bases/"
	startFolder = "archive/start/"
	dataFolder  = "data/"

	// maxNumber is the greatest number that fits into a name.
	maxNumber = 999_999_999_999
	// removeBatch bounds the names that wait for their removal.
	removeBatch = 1000
)

// Store is the part of a backupstore.Store that an archive uses.
type Store interface {
	Root() string
	Exists(ctx context.Context, name string) (bool, error)
	Read(ctx context.Context, name string) ([]byte, error)
	Write(ctx context.Context, name string, data []byte) error
	WriteNew(ctx context.Context, name string, data []byte) error
	Remove(ctx context.Context, names ...string) error
	Walk(ctx context.Context, folder, glob string, visit func(backupstore.Entry) error) error
	Seal(header, body any) ([]byte, error)
	Body(d *backupstore.Document, into any) error
}

// Log is the archive of one location. It is safe for concurrent use.
type Log struct {
	store Store
	// readAhead is how many records a scan reads at a time.
	readAhead int64
}

// Open returns the archive of a location, which may be empty.
func Open(s Store) *Log { return &Log{store: s, readAhead: 16} }

// FormatMoment writes a moment as one word that restore --to accepts.
func FormatMoment(moment int64) string {
	return time.UnixMicro(moment).UTC().Format("2006-01-02T15:04:05.000000Z")
}

// RowsPath returns a new stem for the path of a file. Only the record with the number may list that file.
func RowsPath(number int64) string { return rowsFolder + digits(number) + "-" + randomWord() }

func recordPath(number int64) string { return logFolder + digits(number) + ".json" }
func digits(number int64) string     { return fmt.Sprintf("%012d", number) }
func randomWord() string             { return strings.ToLower(rand.Text()[:16]) }

// The archive ignores, and never removes, files with other names than these.
var (
	numberedName = regexp.MustCompile(`^\d{12}(\.json|-[a-z2-7]{16}\.(arrow|bundle)(\.age)?|-manifest-[0-9TZ.]+\.json)$`)
	uploadName   = regexp.MustCompile(`^\.\d{12}[-.].*\.tmp$`)
)

// entry is a file whose name begins with the number of a record.
type entry struct {
	name       string
	number     int64
	unfinished bool // an upload to a folder
}

// walk visits the files of one of the archive's folders, in any order.
func (l *Log) walk(ctx context.Context, folder, glob string, visit func(entry) error) error {
	return l.store.Walk(ctx, folder, glob, func(e backupstore.Entry) error {
		name := path.Base(e.Name)
		unfinished := uploadName.MatchString(name)
		if !unfinished && !numberedName.MatchString(name) {
			return nil
		}
		return visit(entry{e.Name, numberOf(name), unfinished})
	})
}

// numberOf returns the number of a file that walk visits.
func numberOf(name string) int64 {
	number, _ := strconv.ParseInt(strings.TrimPrefix(path.Base(name), ".")[:12], 10, 64) // The patterns require digits.
	return number
}

// start returns the number at which the log starts. Records and bases below it do not count, even if they exist.
func (l *Log) start(ctx context.Context) (int64, error) {
	start := int64(1)
	err := l.walk(ctx, startFolder, "*.json", func(e entry) error {
		start = max(start, e.number)
		return nil
	})
	return start, err
}

func (l *Log) damaged(name, format string, args ...any) *sqlstate.Error {
	return sqlstate.New(sqlstate.DataCorrupted, "the archive is damaged: %s%s %s", l.store.Root(), name, fmt.Sprintf(format, args...))
}

func isMissing(err error) bool { return sqlstate.CodeOf(err) == sqlstate.UndefinedFile }
func isDamage(err error) bool  { return sqlstate.CodeOf(err) == sqlstate.DataCorrupted }

// isLost tells a file that is missing or damaged from a store that fails.
func isLost(err error) bool { return isMissing(err) || isDamage(err) }

func isCold(err error) bool { return backupstore.IsCold(err) }

// isUnreadable reports whether a file is lost or cold, so that another attempt would fail too.
func isUnreadable(err error) bool { return isLost(err) || isCold(err) }
