package acme

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/gossip/callkind"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
)

const (
	callLimit   = 2 * time.Second        // a member that hangs delays a validation by this much
	tellAgain   = 500 * time.Millisecond // for the members that have restarted since
	lookAgain   = 50 * time.Millisecond
	joinLimit   = 10 * time.Second // how long after its start a member waits for the others before it orders
	youth       = time.Minute      // how long after its start a member may have missed a challenge
	answerLimit = 5 * time.Second  // how long it then lets a request wait; authorities wait about twice as long
)

// A Cluster reaches the other members.
type Cluster interface {
	Synced() bool
	Peers() []ownership.Peer
	Call(ctx context.Context, member uint64, request []byte) ([]byte, error)
}

// A challenge is what the authority asks for over HTTP, and what it must get. Neither is a secret.
type challenge struct{ Token, Response string }

// A call tells a member of a challenge, or asks about a domain. It is sent as JSON behind
// [callkind.Challenge]. A member of 0.5 answers with the error of a malformed rollout.
type call struct {
	Challenge challenge `json:",omitzero"`
	Domain    string    `json:",omitempty"`
}

// A reply is sent in the same way.
type reply struct {
	HasCertificate bool `json:",omitempty"` // for the call's Domain; a member of 0.6 also counts one that has expired
}

func encode(message any) []byte {
	text, _ := json.Marshal(message) // strings and booleans cannot fail
	return append([]byte{callkind.Challenge}, text...)
}

func decode(data []byte, message any) bool {
	text, ours := bytes.CutPrefix(data, []byte{callkind.Challenge})
	return ours && json.Unmarshal(text, message) == nil
}

// challenges has the last challenge of each member, which orders one certificate at a time. The member
// that orders tells the others. If they asked instead, any stranger's request would cause calls.
type challenges struct {
	cluster Cluster // nil: the node is alone
	started time.Time

	mu      sync.Mutex // protects the fields below
	own     challenge
	members map[uint64]challenge
}

// awaitMembers gives a node that has just started the time to meet those whom it must tell.
func (c *challenges) awaitMembers(ctx context.Context) {
	met := func() bool {
		return c.cluster.Synced() && !slices.ContainsFunc(c.cluster.Peers(), func(p ownership.Peer) bool { return !p.Connected })
	}
	for c.cluster != nil && !met() && time.Since(c.started) < joinLimit && retry.Sleep(ctx, lookAgain) == nil {
	}
}

// callAll returns when each member that is connected has replied, or has had its time. holders
// are those that have a certificate for the call's domain.
func (c *challenges) callAll(ctx context.Context, message call) (holders []uint64) {
	if c.cluster == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	var calling sync.WaitGroup
	var mu sync.Mutex // protects holders
	for _, p := range c.cluster.Peers() {
		if !p.Connected {
			continue
		}
		calling.Go(func() {
			var r reply
			answer, err := c.cluster.Call(ctx, p.ID, encode(message))
			if err == nil && decode(answer, &r) && r.HasCertificate {
				mu.Lock()
				defer mu.Unlock()
				holders = append(holders, p.ID)
			}
		})
	}
	calling.Wait()
	return holders
}

// present returns when all members know a challenge. It tells them again and again until ctx ends.
func (c *challenges) present(ctx context.Context, running *sync.WaitGroup, own challenge) {
	c.mu.Lock()
	c.own = own
	c.mu.Unlock()
	c.callAll(ctx, call{Challenge: own})
	running.Go(func() {
		for retry.Sleep(ctx, tellAgain) == nil {
			c.callAll(ctx, call{Challenge: own})
		}
	})
}

func (c *challenges) note(member uint64, told challenge) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.members[member] = told
}

// await returns the response for a token, or "".
func (c *challenges) await(ctx context.Context, token string) string {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	mayHaveMissed := c.cluster != nil && time.Since(c.started) < youth
	for {
		if response := c.find(token); response != "" || !mayHaveMissed || retry.Sleep(ctx, lookAgain) != nil {
			return response
		}
	}
}

func (c *challenges) find(token string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.own.Token == token {
		return c.own.Response
	}
	for _, told := range c.members {
		if told.Token == token {
			return told.Response
		}
	}
	return ""
}
