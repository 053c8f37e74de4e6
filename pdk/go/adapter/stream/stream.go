// Package stream gives an adapter a watch that stays connected: see [edgecache.Watch].
//
//	func init() {
//		edgecache.Adapter(start, lookup, list, nil)
//		stream.Register(watch)
//	}
//
// It is a package of its own because importing it makes the module export ec_watch,
// which needs ABI 1.3. Tests run a watch with [edgecache.StartWatch].
package stream

import edgecache "github.com/edgecache/edgecache/pdk/go/adapter"

// Register registers the adapter's watch. It must be called in an init function. The
// host prefers the watch to poll. If the watch returns [edgecache.ErrUnsupported] at
// once, the host polls instead.
func Register(watch func(*edgecache.Watch) error) { register(watch) }
