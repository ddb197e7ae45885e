package session

import (
	"slices"
	"time"

	"skein/sql/bind"
	"skein/sqlstate"
)

// The bounds of a session's prepared statements.
const (
	maxPrepared      = 1000
	maxPreparedBytes = 4 << 20
)

const (
	undefinedPrepared sqlstate.Code = "26000"
	duplicatePrepared sqlstate.Code = "42P05"
)

// Prepared is a statement of SQL's PREPARE. It is immutable.
type Prepared struct {
	*bind.Prepare
	At    time.Time
	bytes int
}

// Prepare keeps a statement until it is deallocated or the session ends.
func (s *Session) Prepare(p *bind.Prepare) error {
	const stringHeader = 16
	added := Prepared{Prepare: p, At: time.Now(), bytes: len(p.Text)}
	for _, name := range slices.Concat(p.ParamTypes, p.ResultTypes, p.ResultNames) {
		added.bytes += stringHeader + len(name)
	}
	s.set.Lock()
	defer s.set.Unlock()
	all, bytes := s.AllPrepared(), added.bytes
	for _, kept := range all {
		if bytes += kept.bytes; kept.Name == p.Name {
			return sqlstate.New(duplicatePrepared, "prepared statement %q already exists", p.Name).WithHint("DEALLOCATE it first.")
		}
	}
	if len(all) >= maxPrepared || bytes > maxPreparedBytes {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "a session can have %d prepared statements of %d MiB in all", maxPrepared, maxPreparedBytes>>20).
			WithHint("DEALLOCATE those that are not needed.")
	}
	s.prepared.Store(new(append(all, added)))
	return nil
}

// AllPrepared lists the prepared statements, oldest first. The session may be nil. Do not modify the list.
func (s *Session) AllPrepared() []Prepared {
	if s == nil {
		return nil
	}
	if all := s.prepared.Load(); all != nil {
		return *all
	}
	return nil
}

// Prepared finds a prepared statement. The session may be nil.
func (s *Session) Prepared(name string) (*bind.Prepare, error) {
	for _, kept := range s.AllPrepared() {
		if kept.Name == name {
			return kept.Prepare, nil
		}
	}
	return nil, sqlstate.New(undefinedPrepared, "prepared statement %q does not exist", name).
		WithHint("A prepared statement belongs to one session. pg_prepared_statements lists those of this one.")
}

// Deallocate removes a prepared statement, or all if the name is empty. The session may be nil.
func (s *Session) Deallocate(name string) error {
	if _, err := s.Prepared(name); err != nil && name != "" {
		return err
	}
	if s != nil {
		s.set.Lock()
		defer s.set.Unlock()
		s.prepared.Store(new(slices.DeleteFunc(slices.Clone(s.AllPrepared()), func(p Prepared) bool { return name == "" || p.Name == name })))
	}
	return nil
}
