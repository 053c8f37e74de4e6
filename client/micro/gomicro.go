package micro

import "github.com/micro/go-micro/registry"

// These are all the names of go-micro that the package uses. Another major version
// of go-micro has another import path, so a port to it begins here.
type (
	microRegistry  = registry.Registry
	microWatcher   = registry.Watcher
	registerOption = registry.RegisterOption
	watchOption    = registry.WatchOption
	watchOptions   = registry.WatchOptions
	result         = registry.Result
	service        = registry.Service
	node           = registry.Node
	endpoint       = registry.Endpoint
	value          = registry.Value
)

// go-micro compares these errors with ==, so they must never be wrapped.
var (
	errNotFound       = registry.ErrNotFound
	errWatcherStopped = registry.ErrWatcherStopped
)

// The actions of a result.
const (
	actionCreate = "create"
	actionUpdate = "update"
	actionDelete = "delete"
)

var _ registry.Registry = (*Registry)(nil)
