package syntax

import (
	"fmt"

	"skein/internal/base/compat"
	"skein/internal/semantics"
	"skein/sqlstate"
)

// FollowsVersion reports whether the text has the meaning that a gate's version gave to a form. Call it only where
// the answer changes the meaning, because it makes a definition record that version.
//
// Stored SQL follows the version that it has recorded. A new definition follows the cluster's active version, because
// the earlier release may still have to bind it: see DefinitionVersion. Any other statement follows this build.
func (r *Reporter) FollowsVersion(gate compat.Gate) bool {
	if version := r.Semantics.Version(); version != 0 && version < int(gate) {
		return false
	}
	r.noteVersion(gate)
	return true
}

// noteVersion makes a definition record the version of a gate that it depends on. A text that follows older rules records
// their version if it can, so that the record does not change its meaning. Any record needs semantics.FirstRecording.
func (r *Reporter) noteVersion(gate compat.Gate) {
	version := int(gate)
	if version < semantics.FirstRecording {
		return
	}
	if own := r.Semantics.Version(); own != 0 && version == semantics.FirstRecording {
		version = min(version, own)
	}
	r.Notes.Needed = r.Notes.Needed.WithRecordedVersion(max(version, r.Notes.Needed.Version()))
}

// ReadsFilesAsRelease05 reports whether the text is a definition whose files keep the types that release 0.5 gave them.
func (r *Reporter) ReadsFilesAsRelease05() bool {
	version := r.Semantics.Version()
	if version == semantics.Release05 {
		r.noteVersion(semantics.FirstRecording)
	}
	return version == semantics.Release05 || version != 0 && !r.IsOpen(compat.NewerForms)
}

// DefinitionVersion returns the version whose rules a new definition follows. named is the version that a comment before
// the definition asks for, or 0.
func DefinitionVersion(r *Reporter, named int) (int, error) {
	switch {
	case named == 0:
		active := compat.Version
		for active > semantics.DefaultVersion && !r.IsOpen(compat.Gate(active)) {
			active--
		}
		return active, nil
	case named > compat.Version:
		return 0, sqlstate.New(sqlstate.FeatureNotSupported, "the definition needs compatibility version %d, and this release has version %d", named, compat.Version).
			WithHint("Use a newer release.")
	case named == semantics.DefaultVersion, named == semantics.Release05 && !r.IsOpen(compat.NewerForms): // Neither needs a record.
		return semantics.DefaultVersion, nil
	}
	gate := compat.Gate(max(named, semantics.FirstRecording))
	if !r.IsOpen(gate) {
		return 0, RequireGate(r, gate, -1, fmt.Sprintf("a definition with %s", semantics.VersionWord(named)))
	}
	return named, nil
}
