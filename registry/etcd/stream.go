package etcd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// stream passes on the changes of the keys that begin with prefix, from a revision
// on, and etcd's reports of progress. It returns why the stream has ended.
func (c *client) stream(ctx context.Context, prefix string, from int64, answers chan<- *etcdserverpb.WatchResponse) error {
	conn, err := c.connect(ctx)
	if err != nil {
		return c.upstream(ctx, conn, err, []byte(prefix))
	}
	defer conn.calls.End()
	ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)()
	stream, err := etcdserverpb.NewWatchClient(conn.ActiveConnection()).Watch(ctx, everything())
	if err == nil {
		err = stream.Send(watchRequest(prefix, from))
	}
	if err != nil {
		return c.upstream(ctx, conn, err, []byte(prefix))
	}
	asking.Go(func() { c.askForProgress(ctx, stream) })
	for {
		answer, err := stream.Recv()
		switch {
		case err != nil:
			return c.upstream(ctx, conn, err, []byte(prefix))
		case answer.CompactRevision != 0:
			return errAgain
		case answer.Canceled:
			return c.upstream(ctx, conn, c.canceled(answer.CancelReason, prefix), []byte(prefix))
		case answer.Created:
			continue
		}
		select {
		case answers <- answer:
		case <-ctx.Done():
			return c.upstream(ctx, conn, ctx.Err(), []byte(prefix))
		}
	}
}

func watchRequest(prefix string, from int64) *etcdserverpb.WatchRequest {
	create := &etcdserverpb.WatchCreateRequest{
		Key: []byte(prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(prefix)), StartRevision: from, ProgressNotify: true,
	}
	if prefix == "" {
		create.Key, create.RangeEnd = []byte{0}, []byte{0} // all keys
	}
	return &etcdserverpb.WatchRequest{RequestUnion: &etcdserverpb.WatchRequest_CreateRequest{CreateRequest: create}}
}

// askForProgress asks etcd at regular times which revision the stream has reached.
// By itself it says so every ten minutes.
func (c *client) askForProgress(ctx context.Context, stream etcdserverpb.Watch_WatchClient) {
	ticker := time.NewTicker(c.options.Alive)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		err := stream.Send(&etcdserverpb.WatchRequest{
			RequestUnion: &etcdserverpb.WatchRequest_ProgressRequest{ProgressRequest: &etcdserverpb.WatchProgressRequest{}},
		})
		if err != nil {
			return // whoever receives learns why
		}
	}
}

// canceled returns why etcd has ended a watch.
func (c *client) canceled(reason, prefix string) error {
	if strings.Contains(reason, "permission denied") {
		return c.denied([]byte(prefix))
	}
	if reason == "" {
		return errors.New("etcd has ended the watch")
	}
	return fmt.Errorf("etcd has ended the watch: %s", reason)
}

// lives reports whether a lease has not ended.
func (c *client) lives(ctx context.Context, lease int64) bool {
	ctx, cancel := c.limit(ctx)
	defer cancel()
	conn, err := c.connect(ctx)
	if err != nil {
		return false
	}
	defer conn.calls.End()
	answer, err := etcdserverpb.NewLeaseClient(conn.ActiveConnection()).LeaseTimeToLive(ctx, &etcdserverpb.LeaseTimeToLiveRequest{ID: lease})
	return err == nil && answer.TTL > 0
}
