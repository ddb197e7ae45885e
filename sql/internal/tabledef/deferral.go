package tabledef

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/sqlstate"
)

// columnClauses returns the constraints of a column, which may be nil. The grammar lists DEFERRABLE and INITIALLY as
// clauses of their own. The result has them in the constraint that they follow, as a table constraint does.
func columnClauses(b *Binder, def *pgquery.ColumnDef) (clauses []*pgquery.Constraint, _ error) {
	var deferrable, initially *pgquery.Constraint // the attributes of the last clause
	for _, n := range def.GetConstraints() {
		k, attribute := n.GetConstraint(), &deferrable
		switch k.Contype {
		case pgquery.ConstrType_CONSTR_ATTR_DEFERRABLE, pgquery.ConstrType_CONSTR_ATTR_NOT_DEFERRABLE:
		case pgquery.ConstrType_CONSTR_ATTR_DEFERRED, pgquery.ConstrType_CONSTR_ATTR_IMMEDIATE:
			attribute = &initially
		default:
			clauses, deferrable, initially = append(clauses, k), nil, nil
			continue
		}
		repeated := *attribute != nil
		*attribute = k
		deferred := initially.GetContype() == pgquery.ConstrType_CONSTR_ATTR_DEFERRED
		defers := deferred || deferrable.GetContype() == pgquery.ConstrType_CONSTR_ATTR_DEFERRABLE
		switch last := len(clauses) - 1; {
		case repeated && (defers || last >= 0 && clauses[last].Deferrable):
			return nil, b.ErrorAt(sqlstate.SyntaxError, k.Location, "a constraint takes DEFERRABLE and INITIALLY only once each")
		case !defers: // NOT DEFERRABLE and INITIALLY IMMEDIATE hold for any clause.
		case last < 0 || !isKey(clauses[last].Contype):
			return nil, b.ErrorAt(sqlstate.SyntaxError, k.Location, "misplaced DEFERRABLE or INITIALLY clause").WithHint("Write it directly after REFERENCES or UNIQUE.")
		case deferrable.GetContype() == pgquery.ConstrType_CONSTR_ATTR_NOT_DEFERRABLE:
			return nil, b.ErrorAt(sqlstate.SyntaxError, k.Location, "a constraint that is INITIALLY DEFERRED must be DEFERRABLE")
		default:
			clauses[last] = proto.CloneOf(clauses[last])
			clauses[last].Deferrable, clauses[last].Initdeferred = true, deferred
		}
	}
	return clauses, nil
}

func isKey(t pgquery.ConstrType) bool {
	return t == pgquery.ConstrType_CONSTR_FOREIGN || t == pgquery.ConstrType_CONSTR_UNIQUE || t == pgquery.ConstrType_CONSTR_PRIMARY
}

// deferralOf binds the DEFERRABLE and INITIALLY of a constraint.
func deferralOf(b *Binder, k *pgquery.Constraint) (catalog.Deferral, error) {
	switch cluster := b.lookup.Env.Upgrade.Version; {
	case !k.Deferrable:
		return catalog.NotDeferrable, nil
	case cluster != nil && !cluster.Compatibility().Open(compat.DeferrableConstraints):
		return "", b.ErrorAt(sqlstate.ObjectNotInState, k.Location, "a constraint cannot be DEFERRABLE while the cluster's upgrade is not finalized").
			WithHint("Run skein admin upgrade finalize, or CALL skein.finalize_upgrade().")
	case k.Initdeferred:
		return catalog.InitiallyDeferred, nil
	}
	return catalog.InitiallyImmediate, nil
}

// alterDeferral is ALTER TABLE ... ALTER CONSTRAINT.
func alterDeferral(a *alterer, k *pgquery.Constraint) (err error) {
	if at := a.table.ForeignKeyNamed(k.Conname); at >= 0 {
		a.table.ForeignKeys[at].Deferral, err = deferralOf(a.Binder, k)
		return err
	}
	if _, exists := a.table.DeferralOf(k.Conname); !exists {
		return a.noConstraint(k.Conname)
	}
	return sqlstate.New(sqlstate.WrongObjectType, "constraint %q of relation %q is not a foreign key", k.Conname, a.table.Name).
		WithHint("Drop the constraint, and add it again.")
}

// deferrableKeyOn returns the name of a deferrable UNIQUE constraint whose column ordinals match, or "".
func deferrableKeyOn(t *catalog.Table, matches func(ordinals []int) bool) string {
	for _, x := range t.Indexes {
		if x.Deferral.Deferrable() && matches(t.Ordinals(x.Columns)) {
			return x.Name
		}
	}
	return ""
}

// DeferrableArbiter returns the error for an ON CONFLICT that applies to a deferrable constraint. Such a key may
// have duplicates, so it does not identify the conflicting row.
func DeferrableArbiter(name string) error {
	return sqlstate.New(sqlstate.ObjectNotInState, "ON CONFLICT does not support the deferrable unique constraint %q as an arbiter", name).
		WithHint("Name a key that is not deferrable, or use MERGE.")
}
