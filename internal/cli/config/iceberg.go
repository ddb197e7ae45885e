package config

import (
	"fmt"

	"skein/internal/files/icebergrest"
)

// Catalogs reads iceberg_catalogs.
func (s *Statements) Catalogs() (*icebergrest.Catalogs, error) {
	list, err := parseList[icebergrest.Config](s.IcebergCatalogs, "[{name: prod, uri: 'https://host/catalog'}]")
	if err != nil {
		return nil, fmt.Errorf("iceberg_catalogs: %w; an entry may also have warehouse, location, token, client_id, client_secret, oauth2_uri and scope", err)
	}
	return icebergrest.New(list)
}
