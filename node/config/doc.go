// Package config reads and validates the configuration of a node. It opens no
// listener and no registry; package node does that with the result.
//
// [Source.Load] starts from [Defaults], and applies the file, the environment and
// --set, in that order. It then fills in the values that depend on other sections,
// and reports all mistakes at once. Most sections of a [Config] are the Options of
// the package that they configure, so a new key is a field of those Options. Rules
// that span sections are here, in the file named after their subject.
//
//   - registry_types.go has the types of registries, and feeds.go those of feeds.
//     A new type needs a line there.
//   - digests.go decides which keys shape a record. Nodes share records only if they
//     agree in those keys. The digests are on disk and on the wire, so a
//     configuration must keep its digests from one version to the next.
//   - reload.go lists the keys that can change without a restart.
//   - paths.go lists the keys that name files, and says where relative paths start.
//   - idle.go and slips.go warn of keys without effect, and of values that are hardly meant.
//   - settings.go maps keys to environment variables and --set, and print.go prints
//     the effective configuration without its secrets.
package config
