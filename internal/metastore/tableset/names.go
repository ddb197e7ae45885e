package tableset

import "skein/catalog"

// Name is a place in the name space that visible tables, views and sequences share.
type Name struct {
	Schema, Name string
}

// Named returns the id that has a name, or 0.
func (s *Set) Named(name Name) catalog.TableID { return s.names.Get(name.key()) }

// Claim gives a name to an object that the Set does not store.
func (s *Set) Claim(name Name, id catalog.TableID) { s.names.Put(name.key(), id) }

// Release frees a name. Call it before storing a relation that was renamed or has become hidden.
func (s *Set) Release(name Name) { s.names.Delete(name.key()) }

// key is unambiguous, because no stored name has a NUL.
func (n Name) key() string { return n.Schema + "\x00" + n.Name }
