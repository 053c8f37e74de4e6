// Package consul is the face for clients of Consul's HTTP API, which find
// services through this node as through a Consul agent. It has the parts of the
// API that read services, their health, and the keys of each [KeyStore]. If there
// is an [Upstream], that answers all other requests, and the face invalidates what
// they change.
//
// An instance that comes from Consul is served as Consul described it, byte for
// byte. From other registries, the face makes such a description.
//
// Consul's clients take an empty list for the truth, and some delete what it
// lacks. So the face answers with status 500 and a reason if it cannot know, and for
// keys with 424. A stale answer has the header X-Consul-LastContact with its age, for
// which clients have a limit. Each answer has Age, as those from an agent's cache do.
//
// # Files
//
//	consul.go               the options, and the table of routes
//	service.go              one service: /v1/health/service, /v1/health/checks, /v1/catalog/service
//	catalog*.go             all services: /v1/health/state, /v1/catalog/services, nodes and node
//	agent.go                /v1/agent/self and /v1/catalog/datacenters
//	kv*.go                  /v1/kv, and its indexes
//	query.go, index.go      query parameters; blocking queries, their wait limit and index
//	consistent.go, near.go  the parameters consistent and near
//	filter*.go              the parameter filter
//	element.go              an instance in Consul's JSON
//	token.go, scope.go      the registries of a datacenter, who may write; namespaces and partitions
//	forward*.go, prefer.go  requests that Consul answers, and the filters on them
//	upstream.go             the connections to Consul, and their limit
//	change*.go              what a forwarded write invalidates
package consul
