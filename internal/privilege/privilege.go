package privilege

import (
	"iter"
	"strings"
)

// Set is a set of privileges. Its bits are stored, so they never change.
type Set uint16

// The privileges.
const (
	Insert Set = 1 << iota
	Select
	Update
	Delete
	Truncate
	References
	Trigger
	Usage
	Create
	Temporary
	Connect
	Execute
)

// names and letters are in the order of the bits. The letters are those of PostgreSQL's aclitem.
var names = strings.Fields("INSERT SELECT UPDATE DELETE TRUNCATE REFERENCES TRIGGER USAGE CREATE TEMPORARY CONNECT EXECUTE")

const letters = "arwdDxtUCTcX"

// Named returns the privilege with a name in any case, or 0.
func Named(name string) Set {
	for i, known := range names {
		if strings.EqualFold(name, known) {
			return 1 << i
		}
	}
	if strings.EqualFold(name, "temp") {
		return Temporary
	}
	return 0
}

// Each yields the single privileges of the set.
func (s Set) Each() iter.Seq[Set] {
	return func(yield func(Set) bool) {
		for i := range names {
			if one := Set(1 << i); s&one != 0 && !yield(one) {
				return
			}
		}
	}
}

// String lists the privileges as GRANT does.
func (s Set) String() string {
	var list []string
	for i, name := range names {
		if s&(1<<i) != 0 {
			list = append(list, name)
		}
	}
	return strings.Join(list, ", ")
}

// Kind is a kind of object that has privileges.
type Kind string

// The kinds.
const (
	Table    Kind = "table" // or view
	Sequence Kind = "sequence"
	Schema   Kind = "schema"
	Database Kind = "database"
	Function Kind = "function"
	Type     Kind = "type"
	// Files stands for all files on the server. Select reads them and Insert writes them.
	// They have no ACL: only predefined roles give these privileges.
	Files Kind = "files"
	// Role is the kind of a question about membership.
	Role Kind = "role"
)

// All returns the privileges that an object of the kind has.
func (k Kind) All() Set {
	switch k {
	case Table:
		return Insert | Select | Update | Delete | Truncate | References | Trigger
	case Sequence:
		return Select | Update | Usage
	case Schema:
		return Usage | Create
	case Database:
		return Create | Temporary | Connect
	case Function:
		return Execute
	case Type:
		return Usage
	case Files:
		return Select | Insert
	}
	return 0
}

// Open reports whether PUBLIC has all privileges on a new object of the kind.
func (k Kind) Open() bool { return k == Function || k == Type }

// Object names something that has privileges.
type Object struct {
	Kind Kind `json:"kind"`
	// ID is that of a table, sequence, function or type. In a Change, 0 stands for all of them in Name.
	ID uint64 `json:"id,omitempty"`
	// Name is that of a schema or a role.
	Name string `json:"name,omitempty"`
}

// Need is a privilege that a statement depends on. A cached plan is valid only while its needs are met.
type Need struct {
	Object
	Privileges Set `json:"privileges,omitempty"`
	// Role must hold the privileges, or else the owner of View if that is not 0. View may be a SECURITY DEFINER function.
	Role string `json:"role,omitempty"`
	View uint64 `json:"view,omitempty"`
	// Past says that the statement reads the table's history, which a dropped or replaced table still has.
	Past bool `json:"past,omitempty"`
	// OnColumns says that grants on single columns suffice: on each of Columns, or on any one if that is
	// empty. An older release ignores both fields, and so asks for more.
	OnColumns bool      `json:"on_columns,omitempty"`
	Columns   ColumnSet `json:"columns,omitempty"`
}
