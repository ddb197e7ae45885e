// Package foreignkey builds the queries that find child rows by their foreign key, and those that
// find orphans: child rows without a parent row. It runs none of them.
package foreignkey
