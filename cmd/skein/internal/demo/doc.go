// Package demo loads the sample tables of `skein dev --demo`: made-up tracks of tagged geese on their way north.
//
// It uses only the ordinary Flight SQL client, package client, and must not depend on the server's packages.
package demo
