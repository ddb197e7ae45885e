// Package tableoption describes the options of WITH (...), and of SET and RESET in ALTER, for tables and views.
//
// An option has to survive many paths: a statement, the meta group's log, a printed definition, LIKE, a refresh and a
// restore. A path that listed the options itself would silently lose a new one. So each option has one descriptor in
// All, and every path loops over those.
//
// A plain option is only stored, altered, printed and copied. It needs a field in catalog.Table, and a descriptor with
// Name, Gate, Parse, Print, Copy and Sample. The zero values of the other fields suit it.
package tableoption

import (
	"reflect"
	"slices"
	"time"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/sqlstate"
)

// Option describes one stored value of a relation. Its functions run in the meta group too, so they must be deterministic.
type Option struct {
	// Name is the option's name in SQL, and the kind of its action in the meta group's log.
	Name string
	// Parts are further names in SQL, each of which sets a part of the same value.
	Parts []string
	// For says which relations can have the option.
	For Relations

	// Gate must be open for a statement to name the option. A relation that has the option needs that version.
	Gate compat.Gate
	// Needs replaces Gate if only some values are gated. It returns the gate of a relation's value, or 0.
	// The code that parses the value then checks the gate.
	Needs func(*catalog.Table) compat.Gate
	// Feature names the option when a restore is refused. Only a gate before semantics.FirstRecording needs it.
	Feature string

	// Parse stores a statement's value in t. It may read the columns of t only if the option has Renumber.
	// It is nil if the value depends on other options or on the session. Package tabledef then binds the option.
	Parse func(in Input, t *catalog.Table) error
	// Check refuses a stored value that does not fit its relation. It may be nil.
	Check func(*catalog.Table) *sqlstate.Error
	// Print returns the entries of WITH that recreate the value, or nil for the default. A nil Print never has any.
	Print func(*catalog.Table) []Entry
	// Copy assigns the option's fields. Their zero values are the default, to which RESET returns.
	// It is nil if the value is part of the relation's partitioning or View, and is copied with that.
	Copy func(to, from *catalog.Table)
	// Renumber replaces the column ids in the value, without changing what the value points to. It is nil if there are none.
	Renumber func(t *catalog.Table, newID func(id int) int)

	// Like says that LIKE ... INCLUDING STORAGE copies the option.
	Like bool
	// Layout says that the option describes the first tablets of a table, so ALTER refuses it.
	Layout bool
	// NoReset says that RESET refuses the option.
	NoReset bool
	// Resets are the Parts that the hint of RESET lists beside Name.
	Resets []string
	// Internal says that only Skein's commands set the option. Hints do not offer it, and a restore drops it.
	Internal bool
	// ChangesRows says that the option makes the cluster write to the table, so only its mirror may alter it.
	ChangesRows bool
	// KeepsPlans says that running plans and writes stay valid when ALTER changes the option.
	KeepsPlans bool

	// Sample is the value with which TestTableOptions, in package e2e, takes the option through every path.
	Sample Sample
}

// Relations is a choice among the kinds of relations.
type Relations int

// The choices of Option.For. An option with Parse has one of the first two.
const (
	TablesAndMaterializedViews Relations = iota
	Tables
	MaterializedViews
	Views
)

// Input is the value that a statement gives an option. The binder adds the option's position to each error of Parse.
type Input interface {
	// Text returns a string, a name or an integer as text.
	Text() (string, error)
	Bool() (bool, error)
	// Int returns an integer from low to high.
	Int(low, high int) (int, error)
	// Duration returns an interval of up to ten years, such as '30 days'.
	Duration() (time.Duration, error)
	// Is reports whether the value is a keyword or a string that equals word in any case.
	Is(word string) bool
	// Invalid returns the error for a text that the option cannot have.
	Invalid(text string, why error) error
	// RequireGate refuses a feature while its gate is closed.
	RequireGate(gate compat.Gate, feature string) error
}

// Entry is an entry of a WITH clause.
type Entry struct {
	Name, Value string
	IsText      bool // SQL writes the value in quotes
}

// Sample is a value other than the default, for a relation with the columns id (the primary key of a table), at and note.
type Sample struct {
	// With is the list of a WITH clause.
	With string
	// Printed is the part of the printed definition that stands for With. It is "" if that is With itself.
	Printed string
}

// Find returns the option that has a name as its Name or among its Parts, or nil.
func Find(name string) *Option {
	for _, o := range All {
		if o.Name == name || slices.Contains(o.Parts, name) {
			return o
		}
	}
	return nil
}

// Names returns Name and Parts.
func (o *Option) Names() []string { return append([]string{o.Name}, o.Parts...) }

// AppliesTo reports whether a kind of relation can have the option.
func (o *Option) AppliesTo(kind catalog.RelationKind) bool {
	switch kind {
	case catalog.KindView:
		return o.For == Views
	case catalog.KindMaterializedView:
		return o.For == TablesAndMaterializedViews || o.For == MaterializedViews
	}
	return o.For == TablesAndMaterializedViews || o.For == Tables
}

// Equal reports whether two relations have the same value of an option with Copy.
func (o *Option) Equal(a, b *catalog.Table) bool {
	return reflect.DeepEqual(o.valueIn(a), o.valueIn(b))
}

// IsSet reports whether a relation has a value other than the default, for an option with Copy.
func (o *Option) IsSet(t *catalog.Table) bool { return !o.Equal(t, new(catalog.Table)) }

// valueIn returns a table that has nothing but the option's value in t.
func (o *Option) valueIn(t *catalog.Table) *catalog.Table {
	value := new(catalog.Table)
	o.Copy(value, t)
	return value
}

// GateIn returns the gate that a relation's value of the option needs, or 0.
func (o *Option) GateIn(t *catalog.Table) compat.Gate {
	switch {
	case o.Needs != nil:
		return o.Needs(t)
	case o.Gate != 0 && o.IsSet(t):
		return o.Gate
	}
	return 0
}

// Check returns the first error of the options' own checks.
func Check(t *catalog.Table) *sqlstate.Error {
	for _, o := range All {
		if o.Check == nil {
			continue
		}
		if err := o.Check(t); err != nil {
			return err
		}
	}
	return nil
}
