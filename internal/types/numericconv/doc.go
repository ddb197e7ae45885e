// Package numericconv converts the numbers of clients and files to and from coltype.NumericType, at any depth of lists and
// structs.
package numericconv

// TypeKey is the metadata of a table's field that names the SQL type in which a loader sends its values. A field has it if its
// type has numerics, or was inferred from a JSON file and so takes any JSON or text.
const TypeKey = "skein.numeric_type"
