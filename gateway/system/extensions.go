package system

import (
	"skein/catalog"
	"skein/sql/bind"
)

// preinstalledExtensionOID identifies plpgsql. pg_dump leaves out an extension with an identifier this low.
const preinstalledExtensionOID = ownSchemaOID - 1

func extensionOID(name string) int64 { return hashOID("\x00extension " + name) }

// installedExtensions returns one function of each extension.
func installedExtensions(s *State) (list []*catalog.Object) {
	for _, x := range bind.AvailableExtensions() {
		if members := catalog.ExtensionMembers(s.Meta.Objects, x.Name); members != nil {
			list = append(list, members[0])
		}
	}
	return list
}

func fillExtensions(s *State, r *rows) {
	if s.PostgreSQL {
		r.row().set("oid", ownExtensionOID).set("extname", Schema).set("extowner", ownerOID).set("extnamespace", ownSchemaOID).set("extrelocatable", false).
			set("extversion", s.Version)
		x := bind.PreinstalledExtension()
		r.row().set("oid", preinstalledExtensionOID).set("extname", x.Name).set("extowner", ownerOID).set("extnamespace", catalogOID).
			set("extrelocatable", false).set("extversion", x.Version)
	}
	for _, o := range installedExtensions(s) {
		x := o.Function.Extension
		r.row().set("oid", extensionOID(x.Name)).set("extname", x.Name).set("extowner", roleOID(o.ACL.OwnerName())).set("extnamespace", s.SchemaOID(o.Schema)).
			set("extrelocatable", true).set("extversion", x.Version)
	}
}

const ownExtensionComment = "Skein's own system tables"

func fillAvailableExtensions(s *State, r *rows) {
	r.row().set("name", Schema).set("default_version", s.Version).set("installed_version", s.Version).set("comment", ownExtensionComment)
	language := bind.PreinstalledExtension()
	r.row().set("name", language.Name).set("default_version", language.Version).set("installed_version", language.Version).set("comment", language.Comment)
	for _, x := range bind.AvailableExtensions() {
		r.row().set("name", x.Name).set("default_version", x.Version).set("comment", x.Comment)
		if members := catalog.ExtensionMembers(s.Meta.Objects, x.Name); members != nil {
			r.set("installed_version", members[0].Function.Extension.Version)
		}
	}
}

func fillExtensionVersions(s *State, r *rows) {
	r.row().set("name", Schema).set("version", s.Version).set("comment", ownExtensionComment).set("installed", true).
		set("trusted", false).set("relocatable", false).set("schema", Schema)
	language := bind.PreinstalledExtension()
	r.row().set("name", language.Name).set("version", language.Version).set("comment", language.Comment).set("installed", true).
		set("relocatable", false).set("schema", ImplicitSchema)
	for _, x := range bind.AvailableExtensions() {
		r.row().set("name", x.Name).set("version", x.Version).set("comment", x.Comment).set("installed", catalog.ExtensionMembers(s.Meta.Objects, x.Name) != nil)
	}
}
