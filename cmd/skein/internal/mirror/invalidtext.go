package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/jackc/pglogrepl"

	"skein/cmd/skein/internal/pgsource"
	"skein/internal/base/errtext"
	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// repairBackoff is the minimum time between the copies that writes to such a table trigger.
const repairBackoff = 5 * time.Second

// awaitsRepair reports whether the table has failed because of invalid text.
func (e *entry) awaitsRepair() bool {
	return e.State == failed && errtext.AsksForRepair(e.Detail)
}

// garbled reports whether a text from the catalog may have had an invalid character.
func garbled(text string) bool { return strings.ContainsRune(text, utf8.RuneError) }

// checkNames refuses a table that no statement in UTF-8 can name.
func (t *table) checkNames() error {
	for _, p := range t.Parts {
		if t.garbled && (garbled(p.Name) || slices.ContainsFunc(t.Columns, func(c column) bool { return garbled(c.Name) })) {
			return t.refuse("the name of %s or of one of its columns is not valid text in UTF-8", p.Name).WithHint("Rename it in PostgreSQL.")
		}
	}
	return nil
}

// invalidPiece is PostgreSQL's refusal to convert a value of a piece. It names neither the row nor the column.
type invalidPiece struct {
	error
	piece piece
}

func (e invalidPiece) Unwrap() error { return e.error }

// locateInvalidText replaces an invalidPiece by an error that names the value. It reads the piece again without a conversion.
func (c *copier) locateInvalidText(ctx context.Context, err error) error {
	invalid, ok := errors.AsType[invalidPiece](err)
	if !ok {
		return err
	}
	readers, err := c.snapshot.Readers(ctx, 1)
	if err != nil {
		return err
	}
	t, where, cause := invalid.piece.table, "a value", invalid.Error()
	selected := join(t.Columns, ", ", func(_ int, c column) string {
		return "encode(convert_to(format('%s', " + sqllex.QuoteName(c.Name) + "), 'SQL_ASCII'), 'hex')"
	})
	texts := make([]string, len(t.Columns))
	err = invalid.piece.read(ctx, readers[0], selected, func(values [][]byte) bool {
		at := -1
		for i, value := range values {
			var problem error
			texts[i], problem = c.source.charset.DecodeHex(ctx, value)
			if e, ok := errors.AsType[*sqlstate.Error](problem); ok && at < 0 {
				at, cause = i, e.Message
			}
		}
		if at >= 0 {
			where = "column " + sqllex.QuoteName(t.Columns[at].Name)
		}
		if at >= 0 && len(t.key()) > 0 {
			where += fmt.Sprintf(" of the row with the key (%.200s)", join(t.key(), ", ", func(_ int, name string) string { return texts[t.column(name)] }))
		}
		return at < 0
	})
	if err != nil && !pgsource.InvalidText(err) {
		return err
	}
	return sqlstate.New(sqlstate.InvalidByteSequence, "%s has invalid text in %s: %s", invalid.piece.leaf.Name, where, cause).WithHint(errtext.RepairHint)
}

// repairWatch detects writes that may have removed invalid text, so that a failed table is retried before its backoff
// ends.
type repairWatch struct {
	owners  map[uint32]string // the ids of the entries, by the OIDs of their parts
	written map[string]bool   // by entry id
}

func newRepairWatch() *repairWatch { return &repairWatch{map[uint32]string{}, map[string]bool{}} }

func (w *repairWatch) watch(e *entry, t *table) {
	for _, p := range t.Parts {
		w.owners[p.OID] = e.ID
	}
}

func (w *repairWatch) forget(e *entry) {
	delete(w.written, e.ID)
	maps.DeleteFunc(w.owners, func(_ uint32, id string) bool { return id == e.ID })
}

// note records an UPDATE, DELETE or TRUNCATE of a watched table. w may be nil.
func (w *repairWatch) note(message pglogrepl.Message) {
	if w == nil || len(w.owners) == 0 {
		return
	}
	switch m := message.(type) {
	case *pglogrepl.UpdateMessage:
		w.noteWrite(m.RelationID)
	case *pglogrepl.DeleteMessage:
		w.noteWrite(m.RelationID)
	case *pglogrepl.TruncateMessage:
		for _, oid := range m.RelationIDs {
			w.noteWrite(oid)
		}
	}
}

func (w *repairWatch) noteWrite(oid uint32) {
	if id, ok := w.owners[oid]; ok {
		w.written[id] = true
	}
}
