//go:build !wasip1

package stream

import edgecache "github.com/edgecache/edgecache/pdk/go/adapter"

// register has no host to tell. A test gives its watch to StartWatch.
func register(func(*edgecache.Watch) error) {}
