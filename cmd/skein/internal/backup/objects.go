package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/proto/staging"
	"skein/internal/types/coltype"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Relations, functions and types draw their ids from one counter. A TableID names any of them in a
// graph of dependencies.

// members lists the relations and objects of a catalog.
func members(c *metastore.MetaSnapshot) (ids []catalog.TableID) {
	for _, t := range slices.Concat(c.Tables, c.Views) {
		ids = append(ids, t.ID)
	}
	for _, o := range c.Objects {
		ids = append(ids, catalog.TableID(o.ID))
	}
	return ids
}

// definitionOf returns the query of a member, which is empty for a table or type, and its typed columns.
func definitionOf(c *metastore.MetaSnapshot, id catalog.TableID) (*catalog.View, []catalog.Column) {
	if t := c.Relation(id); t != nil {
		return cmp.Or(t.View, &catalog.View{}), t.Columns
	}
	if o := c.Object(catalog.ObjectID(id)); o != nil && o.Function != nil {
		return &o.Function.Body, slices.Concat(o.Function.Params, o.Function.Results)
	}
	if o := c.Object(catalog.ObjectID(id)); o != nil && o.Domain != nil {
		return &catalog.View{}, o.DomainTable().Columns
	}
	return &catalog.View{}, nil
}

// needs lists the members that a member reads, calls or uses as a type.
func needs(c *metastore.MetaSnapshot, id catalog.TableID) (ids []catalog.TableID) {
	query, columns := definitionOf(c, id)
	for _, read := range query.Sources {
		if read.Table != 0 {
			ids = append(ids, read.Table)
		}
	}
	for _, used := range query.Uses(columns) {
		ids = append(ids, catalog.TableID(used))
	}
	if t := c.Relation(id); t != nil {
		ids = append(ids, called(t)...)
	} else if o := c.Object(catalog.ObjectID(id)); o != nil && o.Domain != nil {
		ids = append(ids, called(o.DomainTable())...)
	}
	return ids
}

// called lists the functions that the definitions of some tables call, at any depth. They read no relation.
// It omits the defaultNeeds.
func called(tables ...*catalog.Table) (ids []catalog.TableID) {
	for _, t := range tables {
		for _, c := range slices.DeleteFunc(t.Callers(), catalog.Caller.IsLive) {
			for _, o := range c.All() {
				ids = append(ids, catalog.TableID(o.ID))
			}
		}
	}
	return ids
}

// memberName names a member for messages. Only a relation comes without its kind.
func memberName(c *metastore.MetaSnapshot, id catalog.TableID) string {
	if t := c.Relation(id); t != nil {
		return t.QualifiedName()
	}
	if o := c.Object(catalog.ObjectID(id)); o != nil {
		return o.String()
	}
	return fmt.Sprintf("the unknown object %d", id)
}

// describedMember is described for any member.
func describedMember(c *metastore.MetaSnapshot, id catalog.TableID) string {
	if t := c.Relation(id); t != nil {
		return described(t)
	}
	return memberName(c, id)
}

// conflictingObject returns the object of a catalog that o would collide with in a schema, or nil.
func conflictingObject(c *metastore.MetaSnapshot, o *catalog.Object, schema string) *catalog.Object {
	moved := *o
	moved.Schema = schema
	for _, other := range c.Objects {
		if other.Name == o.Name && other.String() == moved.String() {
			return other
		}
	}
	return nil
}

// canSubstitute reports whether the target's object existing, which may be nil, can replace the backup's object o for
// its dependents.
func canSubstitute(existing, o *catalog.Object, into string) bool {
	if existing == nil {
		return false
	}
	if o.Function != nil {
		return o.Function.BrokenBy(existing.Function) == ""
	}
	if o.Domain != nil || existing.Domain != nil {
		return sameDomain(existing, o, into)
	}
	missing := o.Enum.Values // They must keep their order.
	for _, v := range existing.Enum.Values {
		if len(missing) > 0 && missing[0].Label == v.Label {
			missing = missing[1:]
		}
	}
	return len(missing) == 0
}

// substitute returns the target's object that the restore uses instead of the backup's object o, or nil. A function
// that is restored into another schema is always copied, so that it reads the restored tables.
func (r *restore) substitute(o *catalog.Object) *catalog.Object {
	for _, existing := range catalog.ExtensionMembers(r.target.Objects, o.ExtensionName()) { // A cluster has an extension once.
		if existing.SameSignature(o) {
			return existing
		}
	}
	if creates, decided := r.creates[o.ID]; creates || !decided && len(r.Tables) == 0 {
		return nil
	}
	if existing := conflictingObject(r.target, o, cmp.Or(r.Into, o.Schema)); canSubstitute(existing, o, r.Into) && sharesTypes(r, existing, o) {
		if o.Function != nil && !mayReuse(r, existing, o) {
			return nil
		}
		// Stored values and keys follow from the backup's definition.
		inDefinitions := slices.Concat(called(r.manifest.Catalog.Tables...), domainMembers(r.manifest.Catalog.Objects))
		if o.Function != nil && slices.Contains(inDefinitions, catalog.TableID(o.ID)) && !o.Function.StandsFor(existing.Function) {
			return nil
		}
		return existing
	}
	if existing := conflictingObject(r.target, o, o.Schema); o.Function == nil && canSubstitute(existing, o, r.Into) && sharesTypes(r, existing, o) {
		return existing
	}
	return nil
}

// sharesTypes reports whether the target's object existing is built on the same enum types and domains that the
// restored tables will have. Their names do not show that, because a type of the same name may have other labels.
func sharesTypes(r *restore, existing, o *catalog.Object) bool {
	if _, decided := r.creates[o.ID]; decided || r.Into == "" {
		return true // Those types are replaced in their own schema, which reconcile handles.
	}
	_, wanted := definitionOf(r.manifest.Catalog, catalog.TableID(o.ID))
	_, present := definitionOf(r.target, catalog.TableID(existing.ID))
	return !slices.ContainsFunc(new(catalog.View).Uses(wanted), func(id catalog.ObjectID) bool {
		reused := r.substitute(r.manifest.Catalog.Object(id))
		return reused == nil || !slices.Contains(new(catalog.View).Uses(present), reused.ID)
	})
}

// reconcile tries to resolve a conflict in which a member that stays in the target depends on a member that the backup
// replaces. It may keep the needed type, or restore the dependent function too.
func (r *restore) reconcile(stays, needed, by catalog.TableID) bool {
	if o := r.source.Object(catalog.ObjectID(by)); o != nil && o.Function == nil && !r.creates[o.ID] && canSubstitute(r.target.Object(catalog.ObjectID(needed)), o, r.Into) {
		r.creates[o.ID] = false
		return true
	}
	existing := r.target.Object(catalog.ObjectID(stays))
	for _, o := range r.source.Objects {
		if existing != nil && len(r.Tables) > 0 && !r.creates[o.ID] && o.Name == existing.Name && conflictingObject(r.target, o, cmp.Or(r.Into, o.Schema)) == existing {
			r.note("%s is restored too, because it depends on %s", existing, memberName(r.target, needed))
			r.creates[o.ID] = true
			return true
		}
	}
	return false
}

// stagedObject returns an object of the backup with the signature that it has in the target before the swap.
func (r *restore) stagedObject(id catalog.ObjectID) *catalog.Object {
	if existing := r.substitutes[id]; existing != nil {
		return existing
	}
	o := *r.source.Object(id)
	o.Schema = r.staging(cmp.Or(r.Into, o.Schema))
	if o.Function == nil {
		return &o
	}
	o.Function = &catalog.Function{Params: slices.Clone(o.Function.Params), Routine: o.Function.Routine}
	for i, p := range o.Function.Params {
		if p.Domain != nil {
			o.Function.Params[i].Domain = r.stagedObject(p.Domain.ID)
		}
		o.Function.Params[i].Type = coltype.MapEnums(p.Type, func(t *coltype.EnumType) arrow.DataType {
			staged := r.stagedObject(catalog.ObjectID(t.Object))
			return coltype.NewEnum(t.Object, staged.Schema, staged.Name, t.Values)
		})
	}
	return &o
}

// references returns a request with the current names of a member's dependencies.
func (r *restore) references(id catalog.TableID) staging.Request {
	request := staging.Request{Relations: map[catalog.TableID]staging.Name{}, Objects: map[catalog.ObjectID]string{}}
	for _, other := range dependencies(r.source, r.sourceOwners, id) {
		if t := r.placed[other]; t != nil {
			request.Relations[other] = staging.Name{Schema: r.staging(t.Schema), Name: t.Name}
		} else if t = r.source.Relation(other); t != nil {
			request.Relations[other] = staging.Name{Schema: t.Schema, Name: t.Name}
		} else if o := r.source.Object(catalog.ObjectID(other)); o != nil {
			request.Objects[o.ID] = r.stagedObject(o.ID).String()
		}
	}
	return request
}

// createTypes creates the staged enum types. A later plan cannot do without them.
func (r *restore) createTypes(ctx context.Context) error {
	for _, o := range r.objects {
		if o.Enum != nil {
			r.creates[o.ID] = true
			if err := r.createObject(ctx, o.ID); err != nil {
				return err
			}
		}
	}
	return nil
}

// createObject creates a staged function or type with its comment, its owner and its grants.
func (r *restore) createObject(ctx context.Context, id catalog.ObjectID) error {
	stored, staged, request := r.source.Object(id), r.stagedObject(id), r.references(catalog.TableID(id))
	request.Object = &catalog.Object{Schema: staged.Schema, Name: stored.Name, Comment: stored.Comment, Enum: stored.Enum, Domain: stored.Domain}
	if stored.Function != nil {
		request.Object.Function = new(*stored.Function)
		request.Object.Function.Body = r.stagedQuery(stored.Function.Body)
		request.Object.Function.Quoted = stored.Function.Quoted && r.Into == "" // A copied function is meant to read other tables than those that its text names.
	}
	var s script
	s.add("REVOKE ALL ON %s %s FROM PUBLIC", staged.Kind(), bind.FormatSignature(staged))
	r.addACL(&r.grants, staged.Kind(), bind.FormatSignature(staged), stored.String(), nil, stored.ACL)
	if stored.IsDefiner() { // Only superusers can call it until the swap, which gives it its owner.
		request.Object.Function.Definer = false
		if reason := unsafeDefiner(r, stored); reason == "" {
			s.add("ALTER FUNCTION %s SECURITY DEFINER", bind.FormatSignature(staged))
		} else {
			r.note("%s becomes SECURITY INVOKER, because %s; check that, and run ALTER FUNCTION ... SECURITY DEFINER", stored, reason)
		}
	}
	err := send(ctx, r.client, bind.StageDefinition, request)
	if err == nil {
		err = r.run(ctx, s...)
	}
	if err == nil {
		return nil
	}
	if err = fmt.Errorf("defining %s: %w", stored, err); stored.Function == nil || concernsAll(ctx, err) {
		return err
	}
	return &relationError{catalog.TableID(id), err}
}

// checkObjects fails if a member needs one that the catalog lacks.
func checkObjects(c *metastore.MetaSnapshot) error {
	for _, id := range members(c) {
		if query, columns := definitionOf(c, id); slices.ContainsFunc(query.Uses(columns), func(used catalog.ObjectID) bool { return c.Object(used) == nil }) {
			return sqlstate.New(sqlstate.UndefinedObject, "%s needs a function or type that the catalog lacks", describedMember(c, id))
		}
	}
	return nil
}

// useCurrentRowTypes names the tables in the signatures of routines as SQL does. They may have been renamed.
func useCurrentRowTypes(c *metastore.MetaSnapshot) {
	for i, o := range c.Objects {
		c.Objects[i] = o.WithCurrentRowTypes(c.Relation)
	}
}
