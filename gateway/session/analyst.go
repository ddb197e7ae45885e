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

var columnNames = variable{
	name: "skein.column_names", doc: "fold makes unquoted column names lower case; preserve keeps them as written, and matches them in any case",
	set: func(s *Settings, v []string) error {
		if s.PreserveNames = strings.EqualFold(v[0], "preserve"); s.PreserveNames || strings.EqualFold(v[0], "fold") {
			return nil
		}
		return invalidValue("skein.column_names", v[0]).WithHint("Use fold or preserve.")
	},
	copy: func(to, from *Settings) { to.PreserveNames = from.PreserveNames },
	show: func(s *Settings) string {
		if s.PreserveNames {
			return "preserve"
		}
		return "fold"
	},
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

// CheckWrite returns the error of a write to the database if skein.read_only is on.
func (s *Settings) CheckWrite() error {
	if !s.NoWrites {
		return nil
	}
	return sqlstate.New(sqlstate.ReadOnlyTransaction, "cannot change the database in a read-only session").
		WithHint("The setting %s is on. Use a temporary table, or open another connection to write.", noWritesSetting)
}
