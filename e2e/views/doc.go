// Package views tests the materialized views that are refreshed in place.
//
// A seed gives a scenario of tables, views and rounds of writes. After each refresh, a view must
// equal its query as of the time that it has recorded. A full refresh would hide a wrong delta,
// so each one needs a cause in the scenario.
package views
