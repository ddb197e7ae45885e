package icebergrest

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/errgroup"

	"skein/internal/files/iceberg"
	"skein/sqlstate"
)

const (
	// maxListed bounds the names and pages of one listing, and maxColumns its columns.
	maxListed, maxColumns = 100_000, 500_000
	parallelRequests      = 8
)

// Filter chooses what List returns.
type Filter struct {
	// Only names the one namespace to list, which must exist. If it is "", Namespace chooses among all.
	Only      string
	Namespace func(name string) bool
	Table     func(name string) bool // nil for no tables
	Columns   bool
}

// Namespace is a listed namespace. Dots divide the levels of its name.
type Namespace struct {
	Name   string
	Tables []ListedTable
}

// ListedTable has no columns if the catalog withholds its metadata, or if Skein cannot read that.
type ListedTable struct {
	Name    string
	Columns []arrow.Field
}

// Names returns the names of the catalogs in order. It accepts nil for none.
func (c *Catalogs) Names() []string {
	if c == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(c.byName))
}

// List returns the namespaces and tables of one of Names, in order. It omits those that SQL cannot name.
func (c *Catalogs) List(ctx context.Context, catalog string, f Filter) ([]Namespace, error) {
	l := &listing{client: c.byName[catalog], only: f.Only}
	var err error
	l.routes, err = l.configuration(ctx)
	if err != nil {
		return nil, err
	}
	var found []Namespace
	level := []string{""}
	if f.Only != "" {
		if slices.ContainsFunc(strings.Split(f.Only, "."), func(name string) bool { return !validName(name) }) {
			return nil, l.noNamespace()
		}
		found, level = []Namespace{{Name: f.Only}}, nil
	}
	for len(level) > 0 {
		children := make([][]string, len(level))
		if err := inParallel(ctx, len(level), func(ctx context.Context, i int) (err error) {
			children[i], err = l.children(ctx, level[i])
			return err
		}); err != nil {
			return nil, err
		}
		level = slices.Concat(children...)
		for _, name := range level {
			if f.Namespace(name) {
				found = append(found, Namespace{Name: name})
			}
		}
	}
	slices.SortFunc(found, func(a, b Namespace) int { return cmp.Compare(a.Name, b.Name) })
	if f.Table != nil {
		err = inParallel(ctx, len(found), func(ctx context.Context, i int) error { return l.addTables(ctx, &found[i], f.Table) })
	}
	for i := 0; f.Columns && err == nil && i < len(found); i++ {
		err = l.addColumns(ctx, &found[i])
	}
	if err != nil {
		return nil, err
	}
	return found, nil
}

func inParallel(ctx context.Context, n int, do func(context.Context, int) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelRequests)
	for i := range n {
		group.Go(func() error { return do(ctx, i) })
	}
	return group.Wait()
}

type listing struct {
	*client
	only            string // See Filter.
	routes          *settings
	listed, columns atomic.Int64
}

type page struct {
	Next        string `json:"next-page-token"`
	Namespaces  [][]string
	Identifiers []struct{ Name string }
}

// pages joins the pages at an address, which ends in ? or &. The statuses in empty stand for an empty list,
// unless one namespace was named.
func (l *listing) pages(ctx context.Context, address string, empty ...int) (all page, err error) {
	for seen := map[string]bool{}; !seen[all.Next]; {
		seen[all.Next] = true
		var p page
		r := &request{address: address + "pageToken=" + escape(all.Next), answer: &p}
		status, err := l.call(ctx, r)
		switch {
		case err != nil || l.only == "" && all.Next == "" && slices.Contains(empty, status):
			return all, err
		case status != http.StatusOK:
			l.settings.Store(nil) // The prefix may have changed.
			if status == http.StatusNotFound && l.only != "" {
				return all, l.noNamespace()
			}
			return all, l.refusal("a listing", status, r)
		case l.listed.Add(int64(1+len(p.Namespaces)+len(p.Identifiers))) > maxListed:
			return all, l.tooLong(maxListed, "names and pages")
		}
		if all = (page{p.Next, append(all.Namespaces, p.Namespaces...), append(all.Identifiers, p.Identifiers...)}); p.Next == "" {
			return all, nil
		}
	}
	return all, sqlstate.New(sqlstate.IOError, "the Iceberg catalog %q repeats a page of a listing", l.Name).WithHint("Check the catalog's log.")
}

func (l *listing) noNamespace() error {
	return sqlstate.New(sqlstate.InvalidSchemaName, "namespace %q does not exist in the Iceberg catalog %q", l.only, l.Name).
		WithHint("SHOW SCHEMAS FROM %s lists the namespaces.", l.Name)
}

func (l *listing) tooLong(limit int, what string) error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the listing of the Iceberg catalog %q has more than %d %s", l.Name, limit, what).
		WithHint("List one namespace at a time.")
}

// children returns the namespaces directly beneath one, or the top ones for "".
func (l *listing) children(ctx context.Context, parent string) (names []string, err error) {
	address := l.routes.namespaces + "?"
	var levels []string
	var empty []int
	if parent != "" {
		levels = strings.Split(parent, ".")
		address += "parent=" + l.routes.join(levels) + "&"
		// A catalog without nested namespaces refuses the parameter, or ignores it.
		empty = []int{http.StatusBadRequest, http.StatusForbidden, http.StatusNotFound, http.StatusNotAcceptable}
	}
	all, err := l.pages(ctx, address, empty...)
	for _, n := range all.Namespaces {
		if last := len(levels); len(n) == last+1 && slices.Equal(n[:last], levels) && validName(n[last]) && !strings.Contains(n[last], ".") {
			names = append(names, strings.Join(n, "."))
		}
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

func (l *listing) addTables(ctx context.Context, n *Namespace, wanted func(string) bool) error {
	all, err := l.pages(ctx, l.routes.tables(strings.Split(n.Name, "."))+"?", http.StatusForbidden, http.StatusNotFound)
	for _, t := range all.Identifiers {
		if validName(t.Name) && wanted(t.Name) {
			n.Tables = append(n.Tables, ListedTable{Name: t.Name})
		}
	}
	slices.SortFunc(n.Tables, func(a, b ListedTable) int { return cmp.Compare(a.Name, b.Name) })
	return err
}

func (l *listing) addColumns(ctx context.Context, n *Namespace) error {
	return inParallel(ctx, len(n.Tables), func(ctx context.Context, i int) error {
		listed := &n.Tables[i]
		t := &table{catalog: l.client, namespace: strings.Split(n.Name, "."), name: listed.Name}
		metadata, err := t.Load(ctx)
		if err == nil {
			listed.Columns, err = iceberg.Columns(t.String(), metadata)
		}
		switch sqlstate.CodeOf(err) {
		case sqlstate.UndefinedTable, sqlstate.InsufficientPrivilege, sqlstate.FeatureNotSupported, sqlstate.DataCorrupted:
			return nil // A query of the table reports the reason.
		}
		if l.columns.Add(int64(len(listed.Columns))) > maxColumns {
			return l.tooLong(maxColumns, "columns")
		}
		return err
	})
}
