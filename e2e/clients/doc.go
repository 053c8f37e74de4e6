// Package clients tests a node with clients that other people wrote: Prometheus,
// Traefik, consul-template, the official Go clients of Consul, and clients of the APIs
// that mirrors cache.
package clients
