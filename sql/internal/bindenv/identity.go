package bindenv

// IdentityCatalog is an ObjectCatalog that names the objects of all classes.
type IdentityCatalog interface {
	// Identities lists the objects. For each class, an entry with the OID 0 stands for those that do not exist.
	Identities() ([]ObjectIdentity, error)
}

// ObjectIdentity has the names of an object, or of a relation's column. An empty text is NULL.
type ObjectIdentity struct {
	// Class, OID and Column are the object's address in pg_depend.
	Class, OID, Column int64
	// These are the results of pg_identify_object.
	Type, Schema, Name, Identity string
	// Description is the result of pg_describe_object.
	Description string
}
