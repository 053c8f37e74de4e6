// Package pdk holds the kits for authors of plugins, one folder a language, and
// the plugins that new ones begin as, for `edgecache plugin new`.
package pdk

import "embed"

// Files are the kits in as, c, go, js and rust, and templates in new/KIND/LANGUAGE,
// where NAME in a file's name and {{name}} in its text stand for the plugin's.
// new/copy.md ends the README of a copy of a built-in plugin. LICENSE is a copy
// of the repository's, which goes with each kit.
//
//go:embed as c go js rust new LICENSE
var Files embed.FS
