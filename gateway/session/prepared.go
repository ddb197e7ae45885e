package session

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"skein/sql/bind"
	"skein/sqlstate"
)

// The limits on a session's prepared statements. They are higher for statements that are prepared through a protocol,
// because drivers prepare those automatically.
const (
	maxPrepared      = 1000
	maxPreparedBytes = 4 << 20
	maxParsed        = 10_000
	maxParsedBytes   = 80 << 20 // leaves room beside the longest statement
)

const (
	undefinedPrepared sqlstate.Code = "26000"
	duplicatePrepared sqlstate.Code = "42P05"
)

// Prepared is a statement of SQL's PREPARE, or of a protocol. It is immutable.
type Prepared struct {
	*bind.Prepare
	At time.Time
	// Parsed is the protocol's own state for the statement. It is nil for a statement of SQL's PREPARE.
	Parsed  Parsed
	bytes   int
	ordinal uint64
}

// Parsed is a protocol's form of a prepared statement.
type Parsed interface {
	// Source returns the text that the client has sent.
	Source() string
}

// preparedSet holds the prepared statements of a session.
type preparedSet struct {
	byName map[string]Prepared
	bytes  int
	added  uint64
}

// Prepare keeps a statement until it is deallocated or the session ends.
func (s *Session) Prepare(p *bind.Prepare) error {
	return s.keep(Prepared{Prepare: p}, maxPrepared, maxPreparedBytes)
}

// PrepareParsed is Prepare for a statement that a protocol has prepared. FindPrepared returns parsed with it.
func (s *Session) PrepareParsed(p *bind.Prepare, parsed Parsed) error {
	return s.keep(Prepared{Prepare: p, Parsed: parsed}, maxParsed, maxParsedBytes)
}

func (s *Session) keep(p Prepared, most, mostBytes int) error {
	const stringHeader = 16
	p.At, p.bytes = time.Now(), len(p.Text)
	for _, name := range slices.Concat(p.ParamTypes, p.ResultTypes, p.ResultNames) {
		p.bytes += stringHeader + len(name)
	}
	s.set.Lock()
	defer s.set.Unlock()
	all := &s.namedObjects().prepared
	switch _, taken := all.byName[p.Name]; {
	case taken:
		return sqlstate.New(duplicatePrepared, "prepared statement %q already exists", p.Name).WithHint("DEALLOCATE it first.")
	case len(all.byName) >= most || all.bytes+p.bytes > mostBytes:
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "a session can have %d prepared statements of %d MiB in all", most, mostBytes>>20).
			WithHint("DEALLOCATE those that are not needed.")
	case all.byName == nil:
		all.byName = map[string]Prepared{}
	}
	all.added++
	p.ordinal = all.added
	all.byName[p.Name], all.bytes = p, all.bytes+p.bytes
	return nil
}

// AllPrepared lists the prepared statements, oldest first. The session may be nil.
func (s *Session) AllPrepared() []Prepared {
	if s == nil {
		return nil
	}
	s.set.Lock()
	defer s.set.Unlock()
	return slices.SortedFunc(maps.Values(s.namedObjects().prepared.byName), func(a, b Prepared) int { return cmp.Compare(a.ordinal, b.ordinal) })
}

// FindPrepared finds a prepared statement. The session may be nil.
func (s *Session) FindPrepared(name string) (Prepared, error) {
	if s != nil {
		s.set.Lock()
		defer s.set.Unlock()
		if p, ok := s.namedObjects().prepared.byName[name]; ok {
			return p, nil
		}
	}
	return Prepared{}, sqlstate.New(undefinedPrepared, "prepared statement %q does not exist", name).
		WithHint("A prepared statement belongs to one session. pg_prepared_statements lists those of this one.")
}

// Prepared is FindPrepared for what EXECUTE needs.
func (s *Session) Prepared(name string) (*bind.Prepare, error) {
	p, err := s.FindPrepared(name)
	return p.Prepare, err
}

// Deallocate removes a prepared statement, or all if the name is empty. The session may be nil.
func (s *Session) Deallocate(name string) error {
	if _, err := s.Prepared(name); err != nil && name != "" {
		return err
	}
	if s == nil {
		return nil
	}
	s.set.Lock()
	defer s.set.Unlock()
	if name == "" {
		s.namedObjects().prepared = preparedSet{}
	}
	s.namedObjects().prepared.bytes -= s.namedObjects().prepared.byName[name].bytes
	delete(s.namedObjects().prepared.byName, name)
	return nil
}
