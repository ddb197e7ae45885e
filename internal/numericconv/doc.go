// Package numericconv converts the numbers of clients and files to and from coltype.NumericType, at any depth of lists and
// structs.
package numericconv

// TypeKey is the metadata of a table's field that names its SQL type, if that has numerics.
const TypeKey = "skein.numeric_type"
