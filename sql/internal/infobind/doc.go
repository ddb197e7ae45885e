// Package infobind binds PostgreSQL's system information functions, such as version,
// current_setting, obj_description and has_table_privilege.
//
// Workers have neither the session nor the catalog, so every answer becomes a constant. A
// call with a computed argument becomes a CASE over all answers. The result is therefore
// valid for one metadata version. The caller binds every argument, through Operands.
package infobind
