package ddltext

import (
	"regexp"
	"slices"

	"skein/internal/base/compat"
	"skein/internal/schema/formerfiles"
	"skein/internal/semantics"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
)

// A printed definition without a comment gets the active version of the cluster that runs it. One whose comment names no
// version gets semantics.DefaultVersion, because release 0.6 has printed such comments. A printer names the version
// wherever either rule could change the meaning.

// DefinitionAt is SessionAt for the SQL of a new definition. The result has the version that the definition follows.
func DefinitionAt(r *syntax.Reporter, text string, offset int, s querybind.Session) (querybind.Session, error) {
	s, err := SessionAt(text, offset, s)
	if err != nil {
		return s, err
	}
	version, err := syntax.DefinitionVersion(r, s.Semantics().Version())
	return s.WithSemantics(s.Semantics().WithVersion(version)), err
}

// withVersion adds a definition's version to the words of its printed comment, if one of the readers needs it.
func (p Printer) withVersion(words []string, d *definition, readers []settings) []string {
	own := semantics.VersionOf(d.text)
	if p.predatesRelease06() && formerfiles.Affects(d.text) { // The finalization will record this version.
		own = semantics.Release05
	}
	needed := true
	switch {
	case own == semantics.DefaultVersion:
		// A switch that makes no difference under the old rules may make one under the new, so each reader's switches count.
		needed = len(words) == 0 && slices.ContainsFunc(readers, func(r settings) bool { return d.dependsOnVersion(r, compat.Version) })
	case own == compat.Version && p.inspects && len(words) == 0 && !d.fixedScales: // This cluster gives the bare text that version.
		needed = false
	case own > semantics.DefaultVersion:
		needed = d.dependsOnVersion(d.own, semantics.DefaultVersion) || d.dependsOnVersion(d.own, compat.Version)
	}
	if !needed {
		return words
	}
	return append(words, semantics.VersionWord(own))
}

func (p Printer) predatesRelease06() bool {
	return p.Catalog.Version != 0 && p.Catalog.Version < int(compat.NewerForms)
}

// changedForms matches what version 7 has changed outside DuckDB's dialect, other than errors.
var changedForms = regexp.MustCompile(`(?i)\busing\s*\(|\bnatural\s|\bextract\s*\(`)

// dependsOnVersion reports whether the text has another meaning under the rules of a version than under its own. It must
// mean the same under the other settings alone. For a text that only a session can bind, the result is an estimate.
func (d *definition) dependsOnVersion(other settings, version int) bool {
	own := semantics.VersionOf(d.text)
	if version == own {
		return false
	}
	other = settings{other.behaviors.WithVersion(version), d.own.zone}
	m := d.under(other)
	if m.err == nil && version > own && m.notes.Needed.Version() <= own { // No form has asked for a later version.
		return false
	}
	if d.under(d.own).err != nil {
		return own != semantics.DefaultVersion || d.own.behaviors.Has(semantics.DuckDBDialect) || changedForms.MatchString(d.text)
	}
	return !m.equals(d.under(d.own))
}
