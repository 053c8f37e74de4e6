package micro

import "github.com/edgecache/edgecache/client"

const defaultMaxBytes = 64 << 20

type options struct {
	registry string
	client   client.Options
	maxBytes int64
	own      bool
}

// An Option changes a default of [New].
type Option func(*options)

// WithRegistry looks names up in only one of the nodes' registries. By default, all
// registries of services are asked in their configured order.
func WithRegistry(name string) Option { return func(o *options) { o.registry = name } }

// WithClient sets the token, the certificates, the time limits and the logger.
// Address does not count.
func WithClient(c client.Options) Option { return func(o *options) { o.client = c } }

// WithMaxBytes bounds the services in memory, counted as their JSON in the registry.
// The default is 64 MiB.
func WithMaxBytes(n int64) Option { return func(o *options) { o.maxBytes = n } }

// WithOwnMetadata makes GetService copy the maps of metadata and the Request and
// Response of endpoints too, so that callers may change them. That takes several
// times as long.
func WithOwnMetadata() Option { return func(o *options) { o.own = true } }
