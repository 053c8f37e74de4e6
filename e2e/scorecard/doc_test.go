// Package scorecard_test counts what each kind of user gets from a cache in an outage, and what
// the cache costs the source. `make scorecard` runs it, and docs/reference/scorecard.md has
// the method.
//
// A row plays one kind of user against one program, and returns a score. Only the files
// mirror_* know about single mirrors, only the files cluster_* about clusters of them, and only
// the files registry_* about registries. writes_test.go counts what a full store writes.
//
// The files million_* measure what many entries cost a node and a cluster. `make million` runs them.
package scorecard_test
