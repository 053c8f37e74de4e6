package redis

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/redis/rueidis"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

// hints say what helps against an error, by the word that the error begins
// with.
var hints = []struct{ word, hint string }{
	{"NOAUTH", "the server wants a password: set username and password_file"},
	{"WRONGPASS", "the server refuses the username or the password"},
	{"NOPERM", "give the user this right with ACL SETUSER"},
	{"LOADING", "the server has started and is reading its data"},
	{"READONLY", "the server is a replica, and writes need its master"},
	{"MASTERDOWN", "the replica has lost its master"},
	{"MOVED", "the server belongs to a cluster: give the user the rights +info, +cluster|slots and +cluster|shards"},
	{"CLUSTERDOWN", "a part of the cluster has no master"},
	{"unknown command 'SENTINEL'", "the server at address is no sentinel"},
	{"unknown command 'CLUSTER'", "the servers at address may be sentinels; for these, set sentinel.master"},
	{"unknown command 'MULTI'", aSentinel},
	{"unknown command 'SELECT'", aSentinel},
	{"SELECT is not allowed in cluster mode", "clusters have only database 0, except those of Valkey 9 and newer"},
	{"This instance has cluster support disabled", "several addresses are those of a cluster; for sentinels, set sentinel.master"},
}

const aSentinel = "the server at address may be a sentinel; for these, set sentinel.master"

// explain adds to an error of the server what helps against it.
func explain(err error) error {
	said, ok := errors.AsType[*rueidis.RedisError](err)
	if !ok {
		return err
	}
	if begins(err, "NOAUTH", "WRONGPASS", "NOPERM") {
		err = fault.Mark(fault.Credential, err)
	}
	text := strings.ReplaceAll(said.Error(), "`", "'") // Redis 6 quotes the command so
	for _, h := range hints {
		if strings.HasPrefix(text, h.word) {
			return fmt.Errorf("%w (%s)", err, h.hint)
		}
	}
	return err
}

// begins reports whether err is an error of the server that begins with one of
// the words.
func begins(err error, words ...string) bool {
	said, ok := errors.AsType[*rueidis.RedisError](err)
	if !ok {
		return false
	}
	for _, w := range words {
		if strings.HasPrefix(said.Error(), w) {
			return true
		}
	}
	return false
}

// failed returns the error of a call that brought no answer.
func (s *Source) failed(ctx context.Context, err error) error { return s.failure(ctx, err) }

func (s *Source) failure(ctx context.Context, err error) *registry.UpstreamError {
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	up := &registry.UpstreamError{Registry: s.options.Name, Err: explain(err)}
	// A socket may notice the deadline a moment before ctx does.
	up.Timeout = errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
	// Whoever may not read one key may read others.
	up.NameOnly = errors.Is(err, errChanged) || begins(err, "NOPERM") && strings.Contains(err.Error(), "key")
	return up
}

// check connects again if that may help against err: the password may have changed,
// or the server may have been demoted. It returns err.
func (s *Source) check(c rueidis.Client, err error) error {
	if begins(err, "NOAUTH", "WRONGPASS") {
		s.link.drop(c)
	} else if isDemoted(err) {
		s.seekMaster(c)
	}
	return err
}

// isDemoted reports whether err is what a former master says while it is, or becomes, a replica.
func isDemoted(err error) bool {
	said, ok := errors.AsType[*rueidis.RedisError](err)
	return begins(err, "READONLY", "MASTERDOWN", "LOADING") || ok && strings.Contains(said.Error(), "-READONLY") // so from a script in Redis 6
}

// seekMaster moves to a new connection if that leads to a master. After a failover behind one
// address, the old connections stay with the old server.
func (s *Source) seekMaster(c rueidis.Client) (done <-chan struct{}) {
	return s.link.replace(c, func(next rueidis.Client) bool {
		ctx, cancel := context.WithTimeout(context.Background(), s.options.Timeout)
		defer cancel()
		results := next.DoMulti(ctx, next.B().Ping().Build(), next.B().Info().Section("replication").Build())
		info, _ := results[1].ToString() // the user may lack the right to it
		return results[0].Error() == nil && !parseServer(info).replica
	})
}

// checkRole looks for the master if a server that has answered seems to be a former one.
func (s *Source) checkRole(c rueidis.Client, said server) {
	if s.histories.superseded(said) || said.detached() != nil {
		s.seekMaster(c)
	}
}

// unreadable returns the error for a key of which nothing can be served, although the server
// answers.
func (s *Source) unreadable(format string, args ...any) error {
	return &registry.UpstreamError{Registry: s.options.Name, NameOnly: true, Err: fmt.Errorf(format, args...)}
}
