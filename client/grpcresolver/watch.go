package grpcresolver

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"google.golang.org/grpc/grpclog"

	"github.com/edgecache/edgecache/client"
)

const (
	// wait is how long a node may take to report a change. If it is silent for
	// longer, it counts as lost.
	wait = 15 * time.Second
	// patience is how long a node may take for its first answer if others can be
	// asked.
	patience = 2 * time.Second
	// The pause after all nodes have failed grows from firstPause to lastPause.
	firstPause = 100 * time.Millisecond
	lastPause  = 5 * time.Second
	// inexact is by how much the time may be wrong at which an answer was
	// confirmed.
	inexact = time.Second
	// recent is the age of an answer that is good enough after a connection to an
	// instance has failed. No more than one such question is asked in this time.
	recent = 5 * time.Second
)

var logger = grpclog.Component("edgecache")

// A watch follows one service for all connections to it.
type watch struct {
	key    string
	target target
	nodes  []*client.Client
	own    bool // close closes the nodes' clients
	users  int  // protected by builder.mu

	stop   context.CancelFunc
	wg     sync.WaitGroup
	doubts chan struct{} // has room for one

	mu      sync.Mutex    // protects the fields below
	now     state         // what connections are told
	last    state         // what an earlier watch knew, in case no node can be reached
	changed chan struct{} // closed when now has changed
	node    int           // position of the node that is asked
}

// startWatch starts a watch with one user.
func startWatch(key string, t target, nodes []*client.Client, own bool, last state) *watch {
	ctx, stop := context.WithCancel(context.Background())
	w := &watch{
		key: key, target: t, nodes: nodes, own: own, users: 1, stop: stop, last: last,
		doubts: make(chan struct{}, 1), changed: make(chan struct{}),
	}
	w.wg.Go(func() { w.follow(ctx) })
	w.wg.Go(func() { w.check(ctx) })
	return w
}

func (w *watch) close() {
	w.stop()
	w.wg.Wait()
	if w.own {
		for _, c := range w.nodes {
			c.Close()
		}
	}
}

// follow asks one node, which answers when something has changed. If the node is
// lost, follow goes on to the next.
func (w *watch) follow(ctx context.Context) {
	var (
		index  uint64  // of the node's last answer; 0: the next answer comes at once
		behind = true  // the node may know less than another node has said
		errs   []error // of the nodes that have failed in this round
		rounds int     // how often in a row all nodes have failed
	)
	for at := 0; ctx.Err() == nil; {
		began := time.Now()
		s, next, err := w.ask(ctx, w.nodes[at], index)
		// A node may answer at once, and still have no room for those who wait.
		if err == nil && index != 0 || time.Since(began) > lastPause {
			if rounds > 0 && err == nil {
				logger.Infof("%s is followed again, through %s", w.target.service, w.nodes[at].Address())
			}
			errs, rounds = nil, 0
		}
		if err == nil {
			if known := w.knowledge(); behind && s.olderThan(known) {
				s = known
			} else {
				behind = false
			}
			w.set(s)
			if index = next; index == 0 {
				sleep(ctx, lastPause) // there is nothing to wait for if a filter denies the service
			}
			continue
		}
		index, behind = 0, true
		errs = append(errs, fmt.Errorf("%s: %w", w.nodes[at].Address(), err))
		at = (at + 1) % len(w.nodes)
		w.moveTo(at)
		if len(errs) == len(w.nodes) && ctx.Err() == nil {
			w.lose(errs, rounds == 0)
			pause := min(firstPause<<min(rounds, 10), lastPause)
			sleep(ctx, pause/2+rand.N(pause/2)) // so that clients do not all come back at once
			errs, rounds = nil, rounds+1
		}
	}
}

// errEnding says that a node has let go of those who wait.
var errEnding = errors.New("the node is shutting down")

// ask returns what a node knows once it has another index. An error means that
// the node cannot say.
func (w *watch) ask(ctx context.Context, node *client.Client, index uint64) (state, uint64, error) {
	if index == 0 && len(w.nodes) > 1 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, patience)
		defer cancel()
	}
	began := time.Now()
	service, err := node.Wait(ctx, w.target.service, w.target.query, index, wait)
	var s state
	var next uint64
	if err == nil {
		s, next = stateOf(service, w.target.query.Port == ""), service.Index
	} else if p, ok := errors.AsType[*client.Problem](err); ok && (p.Kind() == "not-found" || p.Kind() == "denied") {
		s, next = state{known: true, reason: p, confirmed: time.Now().Add(-p.Freshness.Age)}, p.Index
	} else {
		return state{}, 0, err
	}
	if index != 0 && next == index && time.Since(began) < wait/2 {
		return state{}, 0, errEnding
	}
	return s, next, nil
}

// check asks the registry, through the node, whether what is known is still true
// when a connection to an instance has failed. Not every registry reports changes.
// If there is one, follow hears of it.
func (w *watch) check(ctx context.Context) {
	for {
		select {
		case <-w.doubts:
		case <-ctx.Done():
			return
		}
		w.mu.Lock()
		node := w.nodes[w.node]
		w.mu.Unlock()
		query := w.target.query
		query.MaxAge = recent
		_, _ = node.Lookup(ctx, w.target.service, query) // follow gets the result, if it is another
		sleep(ctx, recent)
	}
}

// state returns what connections are told, and a channel that is closed when
// that changes.
func (w *watch) state() (state, <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.now, w.changed
}

// knowledge returns what a node has last said.
func (w *watch) knowledge() state {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.now.known {
		return w.now
	}
	return w.last
}

func (w *watch) set(s state) {
	w.mu.Lock()
	defer w.mu.Unlock()
	same := w.now.equal(s)
	w.now = s
	if !same {
		close(w.changed)
		w.changed = make(chan struct{})
	}
}

// lose keeps what is known, because no node can say anything else. Only if
// nothing is known, connections are told why.
func (w *watch) lose(errs []error, first bool) {
	s := w.knowledge()
	why := fmt.Errorf("no node can say where %s is: %w", w.target.service, oneLine(errs))
	if !s.known {
		s.reason = why
	}
	w.set(s)
	if first { // later ones would say the same
		logger.Warning(why)
	}
}

// oneLine joins errors as gRPC shows them to callers.
func oneLine(errs []error) error {
	all := errs[0]
	for _, err := range errs[1:] {
		all = fmt.Errorf("%w; %w", all, err)
	}
	return all
}

// sleep cannot be that of the main module's internal packages, because users build
// the resolver with the version in its go.mod, which has none.
func sleep(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// moveTo notes which node is asked from now on.
func (w *watch) moveTo(node int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.node = node
}
