package session

import "skein/sqlstate"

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
