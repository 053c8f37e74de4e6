package nacos

import (
	"bytes"
	"encoding/json"
	"net/http"
	"sync"

	"github.com/edgecache/edgecache/registry/nacos/rpc"
)

// goSDK chooses the type of a failure for a client of nacos-sdk-go.
//
// That client overlooks a failure in the usual type of answer: it returns no instances
// and no error, and does not use its copy of a configuration. So it gets an ErrorResponse.
// After [goTries] of them it checks the connection's health, and repeats all its registrations
// and subscriptions. If those got an ErrorResponse too, it would go round without a pause, and
// refuse the lookups of its program meanwhile. So each round fails in the usual type. The
// node makes up for that with a push, or with a new connection.
type goSDK struct {
	mu     sync.Mutex         // protects the fields below
	errors int                // how often it got an ErrorResponse since the last round began
	rounds int                // how often it has begun to repeat everything
	done   map[repeatable]int // how many of these rounds have reached a request
}

// goTries is how often the Go client sends a request that fails.
const goTries = 3

// A repeatable is a request that the Go client repeats in each round.
type repeatable struct {
	service
	subscription bool
}

// isGo must not be called before the client has introduced itself.
func (cl *client) isGo() bool {
	return bytes.Contains(cl.setup.Load().Body, []byte(`"Nacos-Go-Client:`))
}

// checksHealth notes a health check. The client also sends one every 5 s, and that may come
// between the tries of a request.
func (g *goSDK) checksHealth() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.errors >= goTries {
		g.errors = 0
		g.rounds++
	}
}

// repeats reports whether a request is part of a round, and does not come from the program.
func (g *goSDK) repeats(p *rpc.Payload) bool {
	r := repeatable{subscription: p.Kind == "SubscribeServiceRequest"}
	registration := p.Kind == "InstanceRequest" || p.Kind == "BatchInstanceRequest"
	if !r.subscription && !registration || json.Unmarshal(p.Body, &r.service) != nil {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	done, known := g.done[r]
	switch {
	case known && done < g.rounds:
		g.done[r]++
		return true
	case known:
		return false
	case r.size() > mostNames || len(g.done) >= 2*mostSubscriptions:
		return true // its rounds cannot be counted, and must not go on for ever
	case g.done == nil:
		g.done = map[repeatable]int{}
	}
	g.done[r] = g.rounds
	return false
}

// needsError reports whether a request fails with an ErrorResponse. A lack of rights never
// does, as in Nacos, so that the client does not fall back on its copy of a configuration.
func (g *goSDK) needsError(kind string, code int, repeated bool) bool {
	// The client reads the answer to a listener, and an ErrorResponse would repeat it at once.
	if repeated || code == http.StatusForbidden || kind == "ConfigBatchListenRequest" {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.errors++
	return true
}
