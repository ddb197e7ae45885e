package system

import "skein/sql/bind"

// Comments lists the comments on the objects that the state's session sees.
func Comments(s State) (list []bind.ObjectText) {
	s.hideTemporary()
	add := func(class string, oid int64, column int, text string) {
		if text != "" {
			list = append(list, bind.ObjectText{OID: oid, Class: class, Column: int64(column), Text: text})
		}
	}
	add("pg_database", DatabaseOIDFor(s.PostgreSQL), 0, s.Meta.Comments[""])
	for _, name := range s.schemas() {
		add("pg_namespace", s.SchemaOID(name), 0, shownSchemaComment(&s, name))
	}
	for _, t := range s.relations() {
		add("pg_class", s.RelationOID(t), 0, t.Comment)
		for _, x := range s.indexesOf(t) {
			if x.Constraint {
				add("pg_constraint", x.constraintOID, 0, x.Comment)
			} else {
				add("pg_class", x.oid, 0, x.Comment)
			}
		}
		for i, check := range t.Checks {
			add("pg_constraint", s.checkOID(t, i), 0, check.Comment)
		}
		for _, k := range s.foreignKeysOf(t) {
			add("pg_constraint", k.oid, 0, k.Key.Comment)
		}
		for i, p := range t.RowSecurity.OrEmpty().Policies {
			add("pg_policy", policyOID(&s, t, i), 0, p.Comment)
		}
		for i := range t.Columns {
			add("pg_class", s.RelationOID(t), i+1, t.Columns[i].Comment)
		}
	}
	for _, o := range s.enums() {
		add("pg_type", s.objectOID(o.ID), 0, o.Comment)
	}
	for _, o := range domains(&s) {
		add("pg_type", s.objectOID(o.ID), 0, o.Comment)
		for i, check := range o.Domain.Checks {
			add("pg_constraint", domainCheckOID(&s, o, i), 0, check.Comment)
		}
	}
	if s.PostgreSQL {
		add("pg_extension", preinstalledExtensionOID, 0, bind.PreinstalledExtension().Comment)
	}
	for _, o := range installedExtensions(&s) {
		add("pg_extension", extensionOID(o.ExtensionName()), 0, o.Function.Extension.Comment)
	}
	for _, o := range s.functions() {
		add("pg_proc", s.FunctionOID(o), 0, o.Comment)
	}
	for _, q := range selected(&s).sequences {
		add("pg_class", s.sequenceOID(q), 0, q.Comment)
	}
	return list
}

func fillDescription(s *State, r *rows) {
	for _, c := range Comments(*s) {
		if c.Class != "pg_database" {
			r.row().set("objoid", c.OID).set("classoid", s.classOID(c.Class)).set("objsubid", c.Column).set("description", c.Text)
		}
	}
}

func fillSharedDescription(s *State, r *rows) {
	if text := s.Meta.Comments[""]; text != "" {
		r.row().set("objoid", DatabaseOIDFor(s.PostgreSQL)).set("classoid", s.classOID("pg_database")).set("description", text)
	}
}
