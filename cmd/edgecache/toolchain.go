//go:build go1.28 && !untested_go_version

package main

import _ "embed"

// Pebble's package swiss reads the internals of Go's maps, and leaves them out for a release that its
// authors have not tried. The compiler would only say "undefined: hashFn". The go command misses this
// file before it compiles anything, and so prints its name. scripts/check-go has the same bound.
//
//go:embed "edgecache builds with Go 1.26 and 1.27, install one from go.dev"
var _ string
