// Package artifact gets the files of a plugin from where they are, and ships them.
//
// A source is the path of a module, builtin:NAME, oci://host/name[:tag][@sha256:…] or
// https://…. [Get] turns any source into a [Bundle]. [Push] puts a bundle into an OCI
// registry, and a [Store] keeps downloads on the disk.
//
// The package checks sizes and digests. Package plugins/guest checks the module, its
// manifest and its signature.
package artifact
