// Package privilege holds PostgreSQL's model of access control: privileges, the access control
// list (ACL) of an object, role membership and default privileges.
//
// All values are immutable once they are stored. A change returns a new value. The meta group
// applies changes, so no function depends on a clock or on map order.
package privilege
