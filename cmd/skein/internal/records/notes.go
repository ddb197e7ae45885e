package records

import (
	"encoding/json"
	"strings"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
)

// notePrefix starts the line of a column's comment that holds its Note.
const notePrefix = "skein consume: "

// MaxNotedColumns is the width up to which a table's new columns can be widened. Each needs a statement for its note,
// whose cost grows with the width.
const MaxNotedColumns = 250

// Note is what earlier records have shown about a column. It is stored in the column's comment, so that all consumers
// share it, and so that it stays with the column in a rename, a backup or a dump.
type Note struct {
	// Inferred is the type that a consumer has chosen. While the column has that type, consumers may widen it.
	Inferred string `json:"inferred,omitempty"`
	// Empty says that the type is a guess, because there have been only nulls, or only empty arrays.
	Empty bool `json:"empty,omitempty"`
	// Mixable says that a value of another kind makes the column text or jsonb again, as it was while it was Empty.
	Mixable bool `json:"mixable,omitempty"`
	// JSON says that a text column stands in for jsonb, which a primary key cannot have.
	JSON bool `json:"json,omitempty"`
	// Fields are the other names that the column's field has had.
	Fields []string `json:"fields,omitempty"`
	// Members has the member of a struct for each other name of a nested field. Its keys are paths, such as address.zip.
	Members map[string]string `json:"members,omitempty"`
}

// Fixed returns the note of a column whose type stays as it is.
func (n Note) Fixed() Note { return Note{JSON: n.JSON, Fields: n.Fields, Members: n.Members} }

// CommentOf returns the comment of a column of a Table.
func CommentOf(f arrow.Field) string {
	text, _ := f.Metadata.GetValue(flightsql.RemarksKey)
	return text
}

// In returns a comment in which the note replaces any earlier one.
func (n Note) In(comment string) string {
	_, rest := cutNote(comment)
	text, _ := json.Marshal(n) // All its types have an encoding.
	if string(text) == "{}" {
		return rest
	}
	return strings.TrimPrefix(rest+"\n"+notePrefix+string(text), "\n")
}

// cutNote returns the note in a comment, and the user's own lines.
func cutNote(comment string) (note Note, rest string) {
	var others []string
	for line := range strings.SplitSeq(comment, "\n") {
		var found Note
		if text, ok := strings.CutPrefix(line, notePrefix); ok && json.Unmarshal([]byte(text), &found) == nil {
			note = found
		} else {
			others = append(others, line)
		}
	}
	return note, strings.Join(others, "\n")
}

// UnsavedNotes holds the notes that the server has refused to store. It is safe for concurrent use.
type UnsavedNotes struct{ byColumn sync.Map }

// Set replaces the note of a column for the Decoders that are made later.
func (u *UnsavedNotes) Set(column string, n Note) { u.byColumn.Store(column, n) }

// Forget lets the stored note of a column count again.
func (u *UnsavedNotes) Forget(column string) { u.byColumn.Delete(column) }

// of returns the note of a column. u may be nil.
func (u *UnsavedNotes) of(f arrow.Field) Note {
	if u != nil {
		if n, ok := u.byColumn.Load(f.Name); ok {
			return n.(Note)
		}
	}
	n, _ := cutNote(CommentOf(f))
	return n
}
