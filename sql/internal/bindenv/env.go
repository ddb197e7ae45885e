// Package bindenv defines everything that the binder can ask of its caller.
//
// A caller passes one Catalog, which must look tables up by name and may implement any of the other interfaces
// of this package. New finds out which, once for each binder. The rest of the binder reads the fields of the
// resulting Env, and never uses a type assertion on a catalog.
//
// The interfaces are released as aliases in package bind, so a new method needs a new interface.
package bindenv

import "context"

// Env is the environment of one binder, by subject. A field is nil if the catalog lacks that interface. The
// binder then refuses the feature, or skips the check or the notification.
type Env struct {
	// Catalog is nil for a stored expression, which is bound without one.
	Catalog Catalog

	Relations Relations
	Access    Access
	History   History
	Files     Files
	Session   Session
	Info      Info
	Upgrade   Upgrade

	// Variables and Calls are those of a RoutineCatalog.
	Variables Variables
	Calls     *Calls
}

// New returns the environment of a catalog, which may be nil. It calls no method of the catalog.
func New(ctx context.Context, c Catalog) *Env {
	e := &Env{Session: Session{TransactionTime: TransactionTime(ctx)}}
	e.use(c)
	return e
}

// use sets the fields that come from a catalog. An interface that extends another counts only together with it.
func (e *Env) use(c Catalog) {
	*e = Env{
		Catalog: c,
		Relations: Relations{
			ByID: as[ViewCatalog](c), Objects: as[SchemaObjectCatalog](c), Sequences: as[SequenceCatalog](c),
			Indexes: as[IndexCatalog](c), IndexNames: as[IndexNameCatalog](c),
			References: as[ReferenceCatalog](c), Order: as[RowOrderCatalog](c), Names: as[NameCaseCatalog](c),
			Readers: as[ReaderCatalog](c),
		},
		Access:  Access{Privileges: as[AccessCatalog](c), Columns: as[ColumnAccessCatalog](c), Policies: as[RowSecurityCatalog](c)},
		History: History{Tables: as[HistoryCatalog](c), Changes: as[ChangeCatalog](c), Columns: as[HistoryAccessCatalog](c), Backups: as[BackupCatalog](c), Archives: as[ArchiveCatalog](c)},
		Files:   Files{Reader: as[FileCatalog](c), Lakes: as[LakeCatalog](c)},
		Session: Session{
			TransactionTime: e.Session.TransactionTime,
			Settings:        as[SettingCatalog](c), Notices: as[NoticeCatalog](c), Cursors: as[CursorCatalog](c), Search: as[SearchCatalog](c),
			Survey: as[SurveyCatalog](c), Path: as[PathCatalog](c), Alias: as[AliasCatalog](c),
			Caller: as[CallerCatalog](c), Protocol: as[PostgresCatalog](c), Numbers: as[TransactionCatalog](c),
		},
		Info:    Info{Objects: as[ObjectCatalog](c)},
		Upgrade: Upgrade{Version: as[VersionCatalog](c)},
	}
	if routines := as[RoutineCatalog](c); routines != nil {
		e.Variables, e.Calls = routines.Variables(), routines.Calls()
	}
	e.Access.Definers = as[DefinerCatalog](e.Access.Privileges)
	e.Access.Namesakes = as[NamesakeCatalog](e.Access.Policies)
	e.Session.SetConfig = as[SetConfigCatalog](e.Session.Settings)
	e.Info.Definitions, e.Info.Functions = as[DefinitionCatalog](e.Info.Objects), as[FunctionCatalog](e.Info.Objects)
	e.Info.Identities = as[IdentityCatalog](e.Info.Objects)
	e.Info.Enums, e.Info.Directory = as[EnumCatalog](e.Info.Objects), as[DirectoryCatalog](e.Info.Objects)
	e.Info.Lookups, e.Info.Dumps = as[LookupCatalog](e.Info.Objects), as[DumpCatalog](e.Info.Objects)
}

// as returns c as the interface T, or nil.
func as[T any](c any) T {
	t, _ := c.(T)
	return t
}

// EnterFlight switches to the catalog of a Flight session until leave is called. Functions and types still come
// from the original catalog.
func (e *Env) EnterFlight() (leave func()) {
	outer := *e
	if e.Session.Protocol != nil {
		e.use(e.Session.Protocol.ForFlight())
		e.Relations.Objects = outer.Relations.Objects
	}
	return func() { *e = outer }
}

// IcebergCatalogs returns the lister of Iceberg REST catalogs, or nil.
func (f Files) IcebergCatalogs() IcebergCatalogs {
	if f.Lakes == nil {
		return nil
	}
	return as[IcebergCatalogs](f.Lakes.Lakes())
}

// Listings returns the describer of files, or nil.
func (f Files) Listings() FileListings {
	if f.Lakes == nil {
		return nil
	}
	return as[FileListings](f.Lakes.Lakes())
}
