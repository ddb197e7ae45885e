// Package catalog holds the plain data that describes tables: SQL types and their Arrow types, columns, keys,
// partitioning and the tablets into which a table is divided. It also has two pure functions on which every layer must
// agree: the order-preserving key encoding, and the routing of a key to a tablet.
//
// The package is at the bottom of the import order, so that storage, the planner, the gateway and the meta group share
// these types. It may import Arrow's type packages and package columnar. It must not depend on the SQL parser, the
// network, Badger or Raft.
package catalog
