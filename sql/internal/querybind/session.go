package querybind

import (
	"cmp"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
)

// Session holds the properties of the client's session that affect binding. The zero value describes a client that has
// changed no setting.
type Session struct {
	// CreateIn is the schema of new tables with unqualified names. "" is catalog.DefaultSchema.
	CreateIn string
	// Zone is the time zone, as exec.CheckZone takes it; "" is UTC.
	Zone string
	// NoDivisionNotice turns off the notice on integer divisions that PostgreSQL computes with a fraction.
	NoDivisionNotice bool
	// DateOrder is the order of day and month in the casts of DuckDB's dialect: dmy, mdy or ymd. With "", the values decide.
	DateOrder string
	// MayDeferSurvey says that the caller handles sqlstate.AmbiguousText. See bind.Bound.DefersSurvey.
	MayDeferSurvey bool
	// MetAmbiguousText says that the statement is bound again after that error.
	MetAmbiguousText bool
	// NoCopyHeader turns the default of HEADER off, for COPY TO a CSV file.
	NoCopyHeader bool
	// NoRowSecurity makes a statement fail if policies would apply to it.
	NoRowSecurity bool
	// WritesDump says that the session is that of pg_dump.
	WritesDump bool
	// Styled are the types whose text form the session has changed.
	Styled Styled
	// User is the current role, or "" in a cluster without authentication.
	User string
	// Login is the role that has logged in, if SET ROLE has made User another role. Otherwise it is "".
	Login string

	// resolved has the behaviors of the client, and of the statement's own text. Stored SQL has its own.
	resolved semantics.Set
	// inference applies to the files that the statement reads in DuckDB's dialect.
	inference FileInference
	// widening is nil outside the binding of a client's statement.
	widening *typecheck.Widening

	// The remaining fields each turn a group of behaviors on. Only Semantics reads them.

	// NumericRules are the numeric rules.
	NumericRules catalog.NumericRules
	// PostgreSQL says that the client speaks PostgreSQL's protocol.
	PostgreSQL bool
	// PostgresValues chooses PostgreSQL's value rules.
	PostgresValues bool
	syntax.Dialect
	// AsLastRelease makes the binder refuse the SQL that the release of the cluster's active version cannot bind.
	AsLastRelease bool
}

// Semantics returns the behaviors of the session.
func (s Session) Semantics() semantics.Set {
	return s.resolved | syntax.SemanticsOf(s.Dialect).WithNumerics(s.NumericRules).With(semantics.ValueRules, s.PostgresValues).
		With(semantics.PostgresClient, s.PostgreSQL).With(semantics.AsLastRelease, s.AsLastRelease)
}

// WithSemantics returns a copy that has exactly the given behaviors.
func (s Session) WithSemantics(behaviors semantics.Set) Session {
	s.resolved, s.NumericRules, s.Dialect = behaviors, catalog.SkeinNumerics, syntax.Dialect{}
	s.PostgreSQL, s.PostgresValues, s.AsLastRelease = false, false, false
	return s
}

// WithWidening returns a copy of a session whose binders share w.
func WithWidening(s Session, w *typecheck.Widening) Session {
	s.widening = w
	return s
}

// WithNumerics returns a copy of a session with the numeric rules of a definition.
func WithNumerics(s Session, rules catalog.NumericRules) Session {
	return s.WithSemantics(s.Semantics().WithNumerics(rules))
}

// CurrentSchema is where tables are created whose names have no schema.
func CurrentSchema(s Session) string { return cmp.Or(s.CreateIn, catalog.DefaultSchema) }

// RestoresDump reports whether check_function_bodies is off, as it is from the start of every dump.
func RestoresDump(b *Binder) bool {
	if b.Env.Session.Settings == nil {
		return false
	}
	value, unknown := b.Env.Session.Settings.Setting(b.Ctx, "check_function_bodies")
	return unknown == nil && value == "off"
}

// Notice sends a notice to the statement's client, if it has one.
func Notice(b *Resolver, text string) {
	if client := b.Env.Session.Notices; client != nil {
		client.Notice(text)
	}
}
