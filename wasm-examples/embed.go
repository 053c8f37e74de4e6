// Package examples holds the example plugins, which the program has built in:
// see `edgecache plugin list --builtin`.
package examples

import "embed"

// Files has one folder for each example, with its manifest, its fixtures in
// tests, and one folder for each language. That has the source, a README and the
// module. Modules in Go are compressed with zstd.
//
//go:embed */*.yaml */tests */as */c */rust
//go:embed */go/*.go */go/README.md */go/*.wasm.zst
var Files embed.FS
