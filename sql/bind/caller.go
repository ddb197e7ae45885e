package bind

import "skein/sql/internal/querybind"

// CallerCatalog is a Catalog that knows what a PostgreSQL client expects of a function call.
type CallerCatalog = querybind.CallerCatalog
