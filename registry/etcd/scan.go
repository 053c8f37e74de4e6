package etcd

import (
	"context"
	"fmt"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/edgecache/edgecache/registry"
)

const (
	// maxKeys bounds what a source reads, for a prefix that has more than
	// services below it.
	maxKeys = 1_000_000

	// A page has as many keys as fit into pageBytes, by the size of those before.
	// Etcd looks at all keys for each page, so a page should not be small.
	firstPage, leastPage, mostPage = 1000, 10, 10_000
	pageBytes                      = 8 << 20
)

// A scan reads all keys with a prefix as they were at one revision.
type scan struct {
	prefix   string
	keysOnly bool
	single   bool // only the key that equals prefix
}

// run calls page with the keys in order, and returns their epoch and revision.
func (sc scan) run(ctx context.Context, s *Source, page func([]*mvccpb.KeyValue) error) (epoch uint64, revision int64, err error) {
	sent := s.order.now()
	next, end := []byte(sc.prefix), []byte(clientv3.GetPrefixRangeEnd(sc.prefix))
	if sc.prefix == "" {
		next, end = []byte{0}, []byte{0} // all keys
	}
	if sc.single {
		end = nil
	}
	for limit := int64(firstPage); ; {
		resp, err := s.page(ctx, &etcdserverpb.RangeRequest{
			Key: next, RangeEnd: end, Revision: revision, Limit: limit, KeysOnly: sc.keysOnly,
		})
		if err != nil {
			return 0, 0, err
		}
		if revision == 0 {
			revision = resp.Header.Revision
			epoch = s.order.place(sent, revision)
		}
		if resp.Count > maxKeys {
			return 0, 0, s.failure(fmt.Errorf("%d keys begin with %q; at most %d expected: set prefix to where the services are", resp.Count, sc.prefix, maxKeys))
		}
		if err := page(resp.Kvs); err != nil {
			return 0, 0, err
		}
		if !resp.More || len(resp.Kvs) == 0 {
			return epoch, revision, nil
		}
		next = append(resp.Kvs[len(resp.Kvs)-1].Key, 0)
		limit = nextPage(resp.Kvs)
	}
}

// nextPage returns how many keys to ask for after a page.
func nextPage(last []*mvccpb.KeyValue) int64 {
	size := 1
	for _, kv := range last {
		size += len(kv.Key) + len(kv.Value)
	}
	return int64(min(max(pageBytes*len(last)/size, leastPage), mostPage))
}

// page makes one call.
func (s *Source) page(ctx context.Context, r *etcdserverpb.RangeRequest) (*etcdserverpb.RangeResponse, error) {
	ctx, cancel := s.client.limit(ctx)
	defer cancel()
	ctx, end := s.options.Trace.Start(ctx, "upstream", registry.Key{Registry: s.options.Name})
	resp, err := s.client.get(ctx, r)
	end(err)
	return resp, err
}

// failure wraps an error that is no failure of a call.
func (s *Source) failure(err error) error {
	return &registry.UpstreamError{Registry: s.options.Name, Err: err}
}
