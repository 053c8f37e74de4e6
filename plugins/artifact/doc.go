// Package artifact gets the files of a plugin from where they are, and ships them.
//
// A source is the path of a module, builtin:NAME, oci://host/name[:tag][@sha256:…] or
// https://…. [Get] turns any source into a [Bundle]. [Push] puts a bundle into an OCI
// registry, and a [Store] keeps downloads on the disk.
//
// The package checks sizes and digests. Package plugins/guest checks the module, its
// manifest and its signature. A file is refused by its stated size, and reading stops if it
// turns out to be larger. The store checks a digest whenever it reads a file. A node keeps the
// versions that run and, until it restarts, those before the last change.
//
// Commands, reloads and a start that waits try a download again only if the server may come
// back: after an error of the network, or the status 408, 429 or 5xx. They pause for up to 3 s.
// A node that has started with an earlier version tries at least every 30 s, and then reloads
// the plugin.
package artifact
