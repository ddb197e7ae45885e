package catalog

// Extension marks the functions that CREATE EXTENSION has defined. An extension has no record of its own: it has the
// schema and the owner of its functions, and exists while they do. It needs the gate compat.Extensions.
type Extension struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	Comment string `json:"comment,omitempty"`
}

// ExtensionName returns the extension that an object belongs to, or "".
func (o *Object) ExtensionName() string {
	if o.Function == nil || o.Function.Extension == nil {
		return ""
	}
	return o.Function.Extension.Name
}

// ExtensionMembers returns those of some objects that belong to an extension.
func ExtensionMembers(objects []*Object, name string) (members []*Object) {
	for _, o := range objects {
		if name != "" && o.ExtensionName() == name {
			members = append(members, o)
		}
	}
	return members
}
