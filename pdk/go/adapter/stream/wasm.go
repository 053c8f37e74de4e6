//go:build wasip1

package stream

import edgecache "github.com/edgecache/edgecache/pdk/go/adapter"

var registered func(*edgecache.Watch) error

func register(watch func(*edgecache.Watch) error) { registered = watch }

//go:wasmexport ec_watch
func exportWatch() int32 { return edgecache.ServeWatch(registered) }
