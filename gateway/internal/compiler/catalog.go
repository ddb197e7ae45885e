package compiler

import (
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/sessionctx"
	"skein/sql/bind"
)

// binding is the state that the parts of a bindCatalog share. It also has the methods that several subjects need.
type binding struct {
	compiler *Compiler
	in       *sessionctx.Scope
	sources  *sources // records what the statement depends on
}

// snapshot returns the metadata in which names are resolved.
func (c *binding) snapshot() *cluster.Snapshot {
	if c.sources.former != nil {
		return c.sources.former
	}
	return c.compiler.cluster.Current()
}

// bindCatalog shows the binder the cluster as one session sees it. It has one part for each subject.
type bindCatalog struct {
	*binding
	relationCatalog
	accessCatalog
	historyCatalog
	fileCatalog
	sessionCatalog
	infoCatalog
	upgradeCatalog
}

type (
	relationCatalog struct{ *binding }
	accessCatalog   struct{ *binding }
	historyCatalog  struct{ *binding }
	fileCatalog     struct{ *binding }
	sessionCatalog  struct{ *binding }
	infoCatalog     struct{ *binding }
	upgradeCatalog  struct{ *binding }
)

func (c *Compiler) catalog(in *sessionctx.Scope, reads *sources) *bindCatalog {
	b := &binding{c, in, reads}
	return &bindCatalog{b, relationCatalog{b}, accessCatalog{b}, historyCatalog{b}, fileCatalog{b}, sessionCatalog{b}, infoCatalog{b}, upgradeCatalog{b}}
}

// The binder treats a missing interface as a missing feature, and would for example skip a privilege check.
// So each part is checked at compile time. The whole is checked too, because a method that two parts declare is not promoted.
var (
	_, _ interface {
		bind.Catalog
		bind.ViewCatalog
		bind.SchemaObjectCatalog
		bind.SequenceCatalog
		bind.IndexCatalog
		bind.IndexNameCatalog
		bind.RowOrderCatalog
		bind.NameCaseCatalog
		bind.ReferenceCatalog
		bind.ReaderCatalog
	} = relationCatalog{}, bindCatalog{}
	_, _ interface {
		bind.AccessCatalog
		bind.ColumnAccessCatalog
		bind.RowSecurityCatalog
		bind.NamesakeCatalog
		bind.DefinerCatalog
	} = accessCatalog{}, bindCatalog{}
	_, _ interface {
		bind.ChangeCatalog
		bind.HistoryAccessCatalog
		bind.ArchiveCatalog
		bind.SearchCatalog
		bind.SurveyCatalog
	} = historyCatalog{}, bindCatalog{}
	_, _ interface {
		bind.FileCatalog
		bind.LakeCatalog
	} = fileCatalog{}, bindCatalog{}
	_, _ interface {
		bind.SettingCatalog
		bind.SetConfigCatalog
		bind.NoticeCatalog
		bind.TransactionCatalog
		bind.PreparedCatalog
		bind.CursorCatalog
		bind.PathCatalog
		bind.AliasCatalog
		bind.CallerCatalog
		bind.PostgresCatalog
		bind.RoutineCatalog
	} = sessionCatalog{}, bindCatalog{}
	_, _ interface {
		bind.ObjectCatalog
		bind.DefinitionCatalog
		bind.DumpCatalog
		bind.FunctionCatalog
		bind.IdentityCatalog
		bind.EnumCatalog
		bind.DirectoryCatalog
		bind.LookupCatalog
	} = infoCatalog{}, bindCatalog{}
	_, _ bind.VersionCatalog  = upgradeCatalog{}, bindCatalog{}
	_    bind.IcebergCatalogs = lakes{}
)
