package mirror

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"

	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
)

// stateVersion is the newest format of the state. An older one is written until Skein's upgrade from its release is finalized.
// Format 1, of release 0.3, has the selection and the tables in the mirror's row. Format 2, of release 0.4, has no partial copies.
const stateVersion = ownScalesFormat

// ownScalesFormat is written only for a selection with OwnScales. Any other keeps format 3, which release 0.5 can continue.
const ownScalesFormat = 4

// header is the JSON in the column "definition" of a mirror's row in skein_mirrors. Its size does not depend on the
// tables.
type header struct {
	Version int
	ID      string // "" for a mirror that does not exist yet
	// Copied means that no table needs a copy.
	Copied bool
	// Copying is set from the start of a copy of all tables until its commit.
	Copying     bool `json:",omitempty"`
	System      string
	Publication string // the publication's revision
	// HomeID is Skein's id of the state table. A restore changes it together with the ids of the other tables.
	HomeID string
	// Cluster is Skein's id. A restore into a new cluster can give a table its former id.
	Cluster string `json:",omitempty"`
	// NativeTypes means that enums are stored as enums, and char(n) without its padding.
	NativeTypes bool `json:",omitempty"`
	// Origin is the position at which the slot was created. Release 0.3 stores none.
	Origin pglogrepl.LSN `json:",omitempty"`
	// Last is the last transaction of the stream before the position.
	Last commit `json:",omitzero"`
	// Complete is the time of the watermark at the position, or zero if that is unknown. Release 0.6 drops the field when
	// it writes the state, and the server then takes the column current_as_of.
	Complete time.Time
}

// state is what Skein stores about a mirror.
type state struct {
	header
	Selection selection
	entries   []*entry

	revision int64 // counts the commits; 0 before the first
	// position is the end of the WAL whose changes Skein has, or 0 without a stream to follow.
	position pglogrepl.LSN
	// current is the time up to which Skein has all of the source's commits.
	current time.Time
}

// tableState is the column state of skein.mirrors.
type tableState string

const (
	following  tableState = "following"
	copying    tableState = "copying" // or waiting for a copy
	catchingUp tableState = "catching up"
	failed     tableState = "failed"
	skipped    tableState = "skipped"  // unsupported and never copied, or no longer in the publication
	released   tableState = "released" // by a user in Skein
	dropped    tableState = "dropped"  // in PostgreSQL, but needed by a view in Skein
	copied     tableState = "copied"   // by --once
)

// entry is a selected table: a row of skein_mirror_tables.
type entry struct {
	ID     string
	OID    uint32 // 0 if only the name identifies the source
	Source client.Table
	// Pattern is the item of --tables that has selected it, perhaps under a former name.
	Pattern     string
	FormerNames []string `json:",omitempty"`
	Marks       []mark   `json:",omitempty"`

	State  tableState
	Detail string    `json:",omitempty"`
	AsOf   time.Time `json:",omitzero"` // how current the rows are, unless the table is following
	// Complete is that of the header when the table last followed.
	Complete time.Time `json:",omitzero"`
	// Unsupported has the fingerprints of a definition that cannot be mirrored.
	Unsupported fingerprints `json:",omitempty"`
	// Claim identifies the background copy that may change the entry and its table.
	Claim string `json:",omitempty"`
	// Retained is set while a partial copy may bring the table up to date.
	Retained *retained `json:",omitempty"`

	// Table is the definition of the rows in Skein, or nil before the first copy.
	Table *table
	// ReadOnly means that the table was given the option mirror.
	ReadOnly bool `json:",omitempty"`
}

func newID() string { return strings.ToLower(rand.Text()) }

func (e *entry) String() string { return sqllex.QuoteName(e.Source.Schema, e.Source.Name) }

// replaceSource points the entry at another source table of the same name.
func (e *entry) replaceSource(oid uint32) {
	e.OID, e.Unsupported, e.Retained, e.Marks = oid, nil, nil, slices.Clone(e.Marks)
	for i := range e.Marks {
		e.Marks[i].Number = 0
	}
	if e.Table != nil {
		e.Table.OID = 0
	}
}

// discovered reports whether a wildcard or the publication selected the table, and not its name.
func (e *entry) discovered() bool { return e.Pattern == "" || strings.HasSuffix(e.Pattern, "*") }

// active reports whether the mirror follows the table, or is trying to.
func (e *entry) active() bool {
	return e.State != released && e.State != dropped && e.Unsupported == nil
}

func oidsOf(entries []*entry) []uint32 {
	oids := make([]uint32, len(entries))
	for i, e := range entries {
		oids[i] = e.OID
	}
	return oids
}

func (s *state) where(wanted func(*entry) bool) (entries []*entry) {
	for _, e := range s.entries {
		if wanted(e) {
			entries = append(entries, e)
		}
	}
	return entries
}

func (s *state) in(states ...tableState) []*entry {
	return s.where(func(e *entry) bool { return slices.Contains(states, e.State) })
}

// behind returns the tables that should be following and are not.
func (s *state) behind() []*entry { return s.in(copying, catchingUp, failed) }

// confirmable returns the position that may be confirmed to PostgreSQL, because no table needs the WAL before it.
func (s *state) confirmable() pglogrepl.LSN {
	position := s.position
	for _, e := range s.entries {
		if e.Retained != nil {
			position = min(position, e.Retained.Position)
		}
	}
	return position
}

// format1 is the definition that release 0.3 reads and writes.
type format1 struct {
	header
	Selection selection
	Tables    []*table
}

// encode returns the definition of the mirror's row.
func (s *state) encode(version int) ([]byte, error) {
	if !s.Selection.OwnScales && s.Version < ownScalesFormat {
		version = min(version, ownScalesFormat-1)
	}
	s.Version, s.Copied = version, !s.Copying && len(s.behind()) == 0
	if version > 1 {
		return json.Marshal(s.header)
	}
	old := format1{header: s.header, Selection: s.Selection}
	for _, e := range s.entries {
		if e.Table != nil {
			old.Tables = append(old.Tables, e.Table)
		}
	}
	return json.Marshal(old)
}

// decode reads the definition of the mirror's row.
func (s *state) decode(definition []byte) error {
	var stored format1
	if err := json.Unmarshal(definition, &stored); err != nil {
		return err
	}
	switch s.header, s.Selection = stored.header, stored.Selection; {
	case s.Version > 1 && s.Version <= stateVersion:
		return nil
	case s.Version != 1 || slices.Contains(stored.Tables, nil):
		return errors.New("unknown format")
	}
	all := following
	if !s.Copied {
		all, s.Copying, s.position = copying, true, 0
	} else if s.Selection.Once {
		all = copied
	}
	for _, t := range stored.Tables {
		for i, c := range t.Columns {
			if c.Expression != "" {
				t.Columns[i].Generated = cmp.Or(c.Generated, "s")
			}
		}
		s.entries = append(s.entries, &entry{ID: t.String(), OID: t.OID, Source: client.Table{Schema: t.Schema, Name: t.Name},
			Pattern: t.String(), State: all, AsOf: s.current, Table: t})
	}
	return nil
}
