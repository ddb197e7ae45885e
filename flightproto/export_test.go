package flightproto

var MetaLimit = &metaLimit
