package load

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"skein/internal/cli/render"
	"skein/internal/files/reader"
)

// rejects is the CSV file of the rows that cannot be loaded.
type rejects struct {
	file    *os.File
	regular bool // it can be emptied and synced
	out     *csv.Writer
	rows    int64
}

func createRejects(path string, in *inputs, journal string) (*rejects, error) {
	if info, err := os.Stat(path); err == nil {
		used := slices.Clone(in.infos)
		if other, err := os.Stat(journal); err == nil {
			used = append(used, other)
		}
		if slices.ContainsFunc(used, func(o fs.FileInfo) bool { return os.SameFile(o, info) }) {
			return nil, fmt.Errorf("--rejects would overwrite %s, which the load reads", path)
		}
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o666)
	if err != nil {
		return nil, fmt.Errorf("--rejects: %w", err)
	}
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &rejects{file: file, regular: info.Mode().IsRegular(), out: csv.NewWriter(file)}, nil
}

// restart empties the file for another pass over the rows.
func (r *rejects) restart() error {
	if r.regular {
		_, err := r.file.Seek(0, io.SeekStart)
		if err = errors.Join(err, r.file.Truncate(0)); err != nil {
			return r.failed(err)
		}
	}
	r.out, r.rows = csv.NewWriter(r.file), 0
	return r.failed(r.out.Write([]string{"file", "line", "column", "sqlstate", "reason", "row"}))
}

// add writes a row byte for byte, also if it is not valid text.
func (r *rejects) add(bad reader.Rejected) error {
	r.rows++
	reason := bad.Err.Message
	for _, more := range []string{bad.Err.Detail, bad.Err.Hint} {
		if more != "" {
			reason = strings.TrimSuffix(reason, ".") + ". " + more
		}
	}
	return r.failed(r.out.Write([]string{bad.File, strconv.FormatInt(bad.Line, 10), bad.Column, string(bad.Err.Code), reason, string(bad.Text)}))
}

func (r *rejects) sync() error {
	r.out.Flush()
	err := r.out.Error()
	if err == nil && r.regular {
		err = r.file.Sync()
	}
	return r.failed(err)
}

func (r *rejects) close() error {
	r.out.Flush() // after a complete pass, sync has reported its error
	return r.failed(r.file.Close())
}

func (r *rejects) failed(err error) error {
	if err != nil {
		return fmt.Errorf("writing the rejected rows: %w", err)
	}
	return nil
}

// summary is the end of the line that reports a load. r may be nil.
func (r *rejects) summary() string {
	if r == nil || r.rows == 0 {
		return ""
	}
	return fmt.Sprintf("; %d rejected, see %s", r.rows, render.EscapeName(r.file.Name()))
}
