package session

import (
	"strings"

	"skein/sqlstate"
)

var integerDivision = variable{
	name: "skein.integer_division", doc: "whether / of two integers truncates; off divides all numbers as floats", kind: "bool",
	set: func(s *Settings, v []string) error {
		on, err := boolean("skein.integer_division", v[0])
		s.FloatDivision = !on
		return err
	},
	copy: func(to, from *Settings) { to.FloatDivision = from.FloatDivision },
	show: func(s *Settings) string { return onOff(!s.FloatDivision) },
}

var columnNames = either("skein.column_names", "fold makes unquoted column names lower case; preserve keeps them as written, and matches them in any case",
	"fold", "preserve", func(s *Settings) *bool { return &s.PreserveNames })

var dialect = either("skein.dialect", "whether SQL that means something else in the two systems follows postgresql or duckdb",
	"postgresql", "duckdb", func(s *Settings) *bool { return &s.DuckDB })

// either is a setting with two values. Its field is true for the second.
func either(name, doc, first, second string, field func(*Settings) *bool) variable {
	return variable{
		name: name, doc: doc,
		set: func(s *Settings, v []string) error {
			if *field(s) = strings.EqualFold(v[0], second); *field(s) || strings.EqualFold(v[0], first) {
				return nil
			}
			return invalidValue(name, v[0]).WithHint("Use %s or %s.", first, second)
		},
		copy: func(to, from *Settings) { *field(to) = *field(from) },
		show: func(s *Settings) string {
			if *field(s) {
				return second
			}
			return first
		},
	}
}

const noWritesSetting = "skein.read_only"

var noWrites = variable{
	name: noWritesSetting, doc: "whether the session may change only its temporary objects; it cannot be turned off again", kind: "bool",
	set: func(s *Settings, v []string) error {
		on, err := boolean(noWritesSetting, v[0])
		if err == nil && s.NoWrites && !on {
			return staysReadOnly()
		}
		s.NoWrites = on
		return err
	},
	copy: func(to, from *Settings) { to.NoWrites = from.NoWrites },
	show: func(s *Settings) string { return onOff(s.NoWrites) },
}

func staysReadOnly() error {
	return sqlstate.New(sqlstate.ReadOnlyTransaction, "%s cannot be turned off", noWritesSetting).WithHint("Open another connection to write.")
}

// CheckWrite returns the error of a write to the database if skein.read_only is on. s may be nil.
func (s *Settings) CheckWrite() error {
	if s == nil || !s.NoWrites {
		return nil
	}
	return sqlstate.New(sqlstate.ReadOnlyTransaction, "cannot change the database in a read-only session").
		WithHint("The setting %s is on. Use a temporary table, or open another connection to write.", noWritesSetting)
}
