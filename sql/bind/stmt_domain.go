package bind

import (
	"cmp"
	"context"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sql/internal/tabledef"
	"skein/sqlstate"
)

func init() {
	const domain = pgquery.ObjectType_OBJECT_DOMAIN
	registerDDL(createDomain)
	registerDDL(alterDomain)
	registerDDL(renameDomainConstraint, pgquery.ObjectType_OBJECT_DOMCONSTRAINT)
	registerDDL(commentOnDomainConstraint, pgquery.ObjectType_OBJECT_DOMCONSTRAINT)
	registerDDL(dropDomains, domain)
	registerDDL(onDomain((*ddlBinder).renameObject), domain)
	registerDDL(onDomain((*ddlBinder).setObjectSchema), domain)
	registerDDL(onDomain((*ddlBinder).commentOnObject), domain)
	registerDDL(onDomain((*ddlBinder).alterObjectOwner), domain)
}

// AlterDomain changes the constraints of a domain.
type AlterDomain struct {
	Object   catalog.Object
	unproven *catalog.Object
}

func (a *AlterDomain) substitute(*substitution) (Statement, error) { return a, nil }

// Plan returns what must be done to a table with the domain before the change.
func (a *AlterDomain) Plan(t *catalog.Table) *AlterPlan { return tabledef.DomainPlan(t, a.unproven) }

// DomainTest is one constraint of a domain, applied to a value.
type DomainTest = querybind.DomainTest

// DomainTests returns the constraints of the domain of a column, over the columns of its table.
func DomainTests(ctx context.Context, t *catalog.Table, ordinal int) ([]DomainTest, error) {
	return tabledef.DomainTests(ctx, t.Columns[ordinal].Domain, t, ordinal)
}

// FormatDomainCondition writes the stored expression of a domain's check.
func FormatDomainCondition(sql string) string { return ddltext.DomainCondition(sql) }

func requireDomain(o *catalog.Object) error {
	if o.Domain == nil {
		return sqlstate.New(sqlstate.WrongObjectType, "%s is not a domain", o)
	}
	return nil
}

// domainNamed returns a copy of the domain that a statement is about.
func domainNamed(b *ddlBinder, n *pgquery.Node) (catalog.Object, error) {
	o, err := b.object(n)
	if err != nil {
		return catalog.Object{}, err
	}
	return *o, requireDomain(o)
}

// onDomain restricts a statement about a type to domains.
func onDomain[N interface{ GetObject() *pgquery.Node }, S Statement](bind func(*ddlBinder, N) (S, error)) func(*ddlBinder, N) (Statement, error) {
	return func(b *ddlBinder, stmt N) (Statement, error) {
		if _, err := domainNamed(b, stmt.GetObject()); err != nil {
			return nil, err
		}
		return bind(b, stmt)
	}
}

func createDomain(b *ddlBinder, stmt *pgquery.CreateDomainStmt) (*DefineObject, error) {
	o, err := b.newObject(syntax.Strings(stmt.Domainname))
	if err == nil {
		err = tabledef.CreateDomain(b.definitions(), &o, stmt)
	}
	return &DefineObject{Object: o}, cmp.Or(err, checkType(&o))
}

func alterDomain(b *ddlBinder, stmt *pgquery.AlterDomainStmt) (Statement, error) {
	o, err := domainNamed(b, pgquery.MakeListNode(stmt.TypeName))
	if err != nil {
		return nil, err
	}
	was := o.Domain
	unproven, err := tabledef.AlterDomain(b.definitions(), &o, stmt)
	if now := o.Domain; now.Epoch == was.Epoch && now.Base.Nullable == was.Base.Nullable && len(now.Checks) == len(was.Checks) {
		return &DefineObject{Object: o}, err
	}
	return &AlterDomain{o, unproven}, err
}

func renameDomainConstraint(b *ddlBinder, stmt *pgquery.RenameStmt) (*DefineObject, error) {
	o, err := domainNamed(b, stmt.Object)
	if err == nil {
		err = tabledef.RenameDomainConstraint(b.definitions(), &o, stmt.Subname, stmt.Newname)
	}
	return &DefineObject{Object: o}, err
}

func commentOnDomainConstraint(b *ddlBinder, stmt *pgquery.CommentStmt) (*DefineObject, error) {
	parts := stmt.Object.GetList().GetItems()
	o, err := domainNamed(b, parts[0])
	if err == nil {
		err = tabledef.CommentOnDomainConstraint(b.definitions(), &o, parts[1].GetString_().GetSval(), stmt.Comment)
	}
	return &DefineObject{Object: o}, err
}

func dropDomains(b *ddlBinder, stmt *pgquery.DropStmt) (*DropObjects, error) {
	out, err := b.dropObjects(stmt)
	for i := 0; err == nil && i < len(out.Objects); i++ {
		err = requireDomain(out.Objects[i])
	}
	return out, err
}
