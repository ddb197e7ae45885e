package session

import (
	"cmp"
	"strings"

	"skein/sqlstate"
)

// The isolation levels, as SHOW spells them.
const (
	Serializable    = "serializable"     // snapshot isolation, and the commit checks the reads
	RepeatableRead  = "repeatable read"  // snapshot isolation
	ReadCommitted   = "read committed"   // a snapshot per statement
	ReadUncommitted = "read uncommitted" // the same
)

// IsolationSetting is the setting that has the level of the open transaction.
const IsolationSetting = "transaction_isolation"

// ParseIsolation returns the level that the value of a setting names.
func ParseIsolation(setting string, values ...string) (string, error) {
	text := strings.Join(values, ", ")
	switch level := strings.ToLower(text); level {
	case Serializable, RepeatableRead, ReadCommitted, ReadUncommitted:
		return level, nil
	}
	return "", invalidValue(setting, text).WithHint("Use 'serializable', 'repeatable read' or 'read committed'.")
}

var defaultIsolation = variable{
	name: "default_transaction_isolation", doc: "isolation level of new transactions",
	set: func(s *Settings, v []string) (err error) {
		s.DefaultIsolation, err = ParseIsolation("default_transaction_isolation", v...)
		return err
	},
	copy: func(to, from *Settings) { to.DefaultIsolation = from.DefaultIsolation },
	show: func(s *Settings) string { return cmp.Or(s.DefaultIsolation, RepeatableRead) },
}

// transactionIsolation belongs to the open transaction. Outside a transaction, it can be set only to its current value.
var transactionIsolation = variable{
	name: IsolationSetting, doc: "isolation level of the open transaction",
	set: func(s *Settings, v []string) error {
		level, err := ParseIsolation(IsolationSetting, v...)
		if err == nil && level != s.isolation() {
			return sqlstate.New(sqlstate.NoActiveTransaction, "%s can only be changed inside a transaction", IsolationSetting).
				WithHint("Run BEGIN first, or set default_transaction_isolation.")
		}
		return err
	},
	copy: func(_, _ *Settings) {},
	show: (*Settings).isolation,
}

func (s *Settings) isolation() string { return cmp.Or(s.Isolation, s.DefaultIsolation, RepeatableRead) }

// transactionReadOnly belongs to the open transaction too.
var transactionReadOnly = variable{
	name: ReadOnlySetting, doc: "whether the open transaction is read-only", kind: "bool",
	set: func(s *Settings, v []string) error {
		readOnly, err := ParseReadOnly(v...)
		if err == nil && readOnly != s.IsReadOnly() {
			return sqlstate.New(sqlstate.NoActiveTransaction, "%s can only be changed inside a transaction", ReadOnlySetting).
				WithHint("Run BEGIN first, or set default_transaction_read_only.")
		}
		return err
	},
	copy: func(_, _ *Settings) {},
	show: func(s *Settings) string { return onOff(s.IsReadOnly()) },
}

// ParseReadOnly reads a value of transaction_read_only.
func ParseReadOnly(values ...string) (bool, error) {
	return boolean(ReadOnlySetting, strings.Join(values, ", "))
}

// IsReadOnly reports whether a statement with these settings may not write.
func (s *Settings) IsReadOnly() bool {
	if s.ReadOnly != nil {
		return *s.ReadOnly
	}
	return s.DefaultReadOnly
}
