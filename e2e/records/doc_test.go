// Package records runs one table of awkward records through each type of registry that has
// services, through two adapters, and through each protocol that serves instances.
//
//	table_test.go       the records, and what clients must get
//	sources_test.go     how each registry writes them
//	protocols_test.go   how each protocol reads them
//	prometheus_test.go  files of targets, which a real Prometheus reads directly and through a node
//
// A new case is a row of the table. A source leaves out only the rows that it cannot express.
package records
