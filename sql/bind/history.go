package bind

import "skein/sql/internal/querybind"

// HistoryCatalog is a Catalog that has the past of its tables.
type HistoryCatalog = querybind.HistoryCatalog
