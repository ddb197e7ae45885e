package load

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/gofrs/flock"

	"skein/catalog"
	"skein/internal/base/abspath"
	"skein/internal/cli/client"
	"skein/internal/files/reader"
	"skein/internal/files/source"
)

// journal records a load's progress in a file, so that another process can resume it. It lists the stored writes, and
// the last attempt of each other write, whose outcome the server can report. Each line is durable before the attempt
// that it describes begins. It is safe for concurrent use.
type journal struct {
	lock   *flock.Flock
	mu     sync.Mutex
	file   *os.File
	writes map[int]journalEntry // by their number in the file's order
	load   journalLoad
	begun  bool         // the file has its first line
	plan   *journalPlan // of an earlier run; may be nil
}

// journalEntry is a line of a journal. The first line identifies the load. Each later line has a write's next attempt,
// or its stored row count.
type journalEntry struct {
	Load    *journalLoad  `json:"load,omitempty"`
	Plan    *journalPlan  `json:"plan,omitempty"`
	Write   int           `json:"write"`
	Attempt *client.Write `json:"attempt,omitempty"`
	Stored  *int64        `json:"stored,omitempty"`
}

// journalLoad is what must be unchanged for a load to resume.
type journalLoad struct {
	File     string    `json:"file"`
	Bytes    int64     `json:"bytes"`
	Modified time.Time `json:"modified"`
	Table    string    `json:"table"`
	Conflict string    `json:"on_conflict"`
	Rows     int       `json:"batch_rows"` // rows in each write; 0 for a single write
	// MoreFiles is a digest of the files after the first.
	MoreFiles string `json:"more_files,omitempty"`
	Options   string `json:"options,omitempty"` // the reader's options; "" in journals of release 0.1
	// Content is a digest of the bytes of all files. Journals of earlier releases than 0.5 have none.
	Content string `json:"content,omitempty"`
}

var errAnotherLoad = errors.New("is of another load")

// openJournal opens the journal of a load. A new one stays empty until begin.
func openJournal(path string, load journalLoad) (_ *journal, err error) {
	j := &journal{lock: flock.New(path), load: load, writes: map[int]journalEntry{}}
	locked, err := j.lock.TryLock()
	if err != nil {
		return nil, fmt.Errorf("opening the journal: %w", err)
	}
	if !locked {
		return nil, fmt.Errorf("another process is loading with the journal %s", path)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, j.close())
		}
	}()
	j.file, err = os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, fmt.Errorf("opening the journal: %w", err)
	}
	j.begun, err = j.read(load)
	if err != nil {
		return nil, fmt.Errorf("the journal %s: %w", path, err)
	}
	return j, nil
}

// read parses the file, and drops an incomplete last line.
func (j *journal) read(load journalLoad) (begun bool, err error) {
	whole := int64(0)
	for lines := bufio.NewReader(j.file); ; {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			break // perhaps after a line that was not finished
		}
		if err != nil {
			return false, err
		}
		var e journalEntry
		if err := json.Unmarshal(line, &e); err != nil || begun != (e.Load == nil) {
			return false, fmt.Errorf("is none, or damaged, at byte %d", whole)
		}
		if e.Load != nil && e.Load.Options == "" {
			load.Options = ""
		}
		if e.Load != nil && e.Load.Content == "" {
			load.Content = ""
		}
		if e.Load != nil && *e.Load != load {
			return false, fmt.Errorf("%w: %+v, not %+v; remove the journal to start over", errAnotherLoad, *e.Load, load)
		}
		if !begun {
			begun, j.plan = true, e.Plan
		} else {
			j.writes[e.Write] = e
		}
		whole += int64(len(line))
	}
	if err := j.file.Truncate(whole); err != nil {
		return false, err
	}
	_, err = j.file.Seek(whole, 0)
	return begun, err
}

func (j *journal) note(e journalEntry) error {
	line, err := json.Marshal(e)
	if err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if _, err = j.file.Write(append(line, '\n')); err == nil {
		err = j.file.Sync()
	}
	if err != nil {
		return fmt.Errorf("writing the journal: %w", err)
	}
	return nil
}

// storedRows returns the number of rows that the journal records as stored.
func (j *journal) storedRows() (rows int64) {
	for _, e := range j.writes {
		if e.Stored != nil {
			rows += *e.Stored
		}
	}
	return rows
}

func (j *journal) close() error {
	var err error
	if j.file != nil {
		err = j.file.Close()
	}
	return errors.Join(err, j.lock.Unlock())
}

// end closes the journal, and removes it if the load is complete.
func (j *journal) end(complete bool) error {
	if complete || !j.begun {
		return errors.Join(os.Remove(j.lock.Path()), j.close())
	}
	return j.close()
}

// begin writes the first line, unless an earlier run has.
func (j *journal) begin(plan *journalPlan) error {
	if j.begun {
		return nil
	}
	j.begun = true
	return j.note(journalEntry{Load: &j.load, Plan: plan})
}

// journalPlan is how the first run has read the files. Journals of release 0.1 have none.
type journalPlan struct {
	Columns []catalog.Column `json:"columns"`
	Layouts []*reader.Layout `json:"layouts"`
}

func planOf(d *reader.Dataset) *journalPlan {
	p := &journalPlan{Layouts: d.Layouts}
	for _, f := range d.Schema.Fields() {
		p.Columns = append(p.Columns, catalog.Column{Name: f.Name, Type: f.Type, Nullable: f.Nullable})
	}
	return p
}

func (p *journalPlan) dataset() *reader.Dataset {
	return &reader.Dataset{Schema: (&catalog.Table{Columns: p.Columns}).ArrowSchema(), Layouts: p.Layouts}
}

// contentDigest hashes the content of files, because a different file may have the same size and time. A source.Stamp
// would be too strict: a load may resume from a copy.
func contentDigest(files []source.File) (string, error) {
	sum, previous := sha256.New(), ""
	for _, f := range files {
		path := reader.Container(f).Name()
		if path == previous { // a further member of an archive
			continue
		}
		previous = path
		file, err := os.Open(path)
		if err != nil {
			return "", err
		}
		_, err = io.Copy(sum, file)
		if err = errors.Join(err, file.Close()); err != nil {
			return "", err
		}
	}
	return hex.EncodeToString(sum.Sum(nil)), nil
}

func (l *loader) openJournal(ctx context.Context) (err error) {
	in := l.inputs
	if len(in.spools) > 0 {
		return errors.New("--journal needs files: a stream cannot be read again")
	}
	load := journalLoad{Table: l.Table, Conflict: string(l.OnConflict)}
	if l.Workers > 0 {
		load.Rows = l.BatchRows
	}
	more := sha256.New()
	for i, f := range in.files {
		path, err := abspath.Of(f.Name())
		if err != nil {
			return err
		}
		if in.snapshot != nil {
			load.File, load.Bytes, load.MoreFiles = path, f.Size(), planDigest(in.snapshot.plan)
		} else if modified := in.infos[i].ModTime().UTC(); i == 0 {
			load.File, load.Bytes, load.Modified = path, f.Size(), modified
		} else {
			fmt.Fprintf(more, "%q %d %d\n", path, f.Size(), modified.UnixNano())
			load.MoreFiles = hex.EncodeToString(more.Sum(nil))
		}
	}
	if in.snapshot == nil {
		load.Content, err = contentDigest(in.files)
		if err != nil {
			return err
		}
	}
	load.Options = fmt.Sprintf("%q, rejects %t", l.Reading, l.Rejects != "")
	l.journal, err = openJournal(l.Journal, load)
	if errors.Is(err, errAnotherLoad) && in.snapshot != nil {
		load.MoreFiles, err = in.snapshot.releasedDigest(ctx)
		if err == nil {
			l.journal, err = openJournal(l.Journal, load)
		}
	}
	if err != nil {
		return err
	}
	rows := l.journal.storedRows()
	switch {
	case rows > 0 && !l.target.appends:
		err = fmt.Errorf("table %s does not exist any more, or is on another server, but has %d rows according to the journal %s; remove the journal to start over", l.Table, rows, l.Journal)
	case l.journal.plan != nil && len(l.journal.plan.Layouts) != len(in.files):
		err = fmt.Errorf("the journal %s is damaged", l.Journal)
	case rows > 0:
		l.bar.Note(fmt.Sprintf("skein: going on after %d rows", rows))
	}
	if err != nil {
		return errors.Join(err, l.journal.close())
	}
	return nil
}
