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
//
// # Files
//
//	config.go, source*.go                          the sections; loading; the flags for an origin. A part's defaults are in its own options.go
//	settings.go                                    environment variables and --set
//	registries.go, registry_types.go, feeds.go     the keys of all registries; the types of registries and feeds
//	addresses.go                                   short forms of addresses
//	mirrors*.go, domains.go, profiles.go           mirrors, their domains and profiles
//	plugins*.go, handlers.go, projects.go          filters, handlers, bindings, plugins from source
//	cluster.go, nodename.go                        members and leaves; the node's name
//	access.go, certificates.go                     tokens and OIDC; files of certificates
//	consul.go, nacos.go, history.go                the sections of those names
//	secrets.go, references.go, print.go            secrets, ${env.NAME} and ${file.PATH}; printing without them
//	paths*.go                                      keys that name files
//	digests.go, reload.go                          keys that shape a record; keys that a reload can change
//	idle.go, slips.go, patterns*.go, container.go  warnings, and patterns that match nothing
package config
