package consul

import (
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

// These are Consul's own times for blocking queries.
const (
	defaultWait = 5 * time.Minute
	maxWait     = 10 * time.Minute
)

// A query has the parameters that Consul's routes share.
type query struct {
	index      uint64 // 0: the client does not wait
	slack      uint64 // by how much the client may have rounded the index
	refiltered uint64 // the index of the last change of a filter
	wait       time.Duration
	maxStale   time.Duration // 0: any age will do
	consistent bool          // the answer must not be older than the request
	routes     bool          // clients send traffic to the instances in the answer
	filter     *expression   // nil: none
	tags       []string      // an instance must have all of them
	near       string        // the machine whose nearest instances come first; "": none
	meta       map[string]string
	from       []string // the registries of the datacenter that the client asks about; "" stands for all
}

// read reads the parameters. What would change the answer in a way that the face
// cannot follow is refused. It ignores `stale` and `cached`, which ask for what
// the face does anyway.
func (a *api) read(c face.Call) (q query, err error) {
	q.consistent = a.consistent(c, staleServices)
	if key := foreignPartition(c); key != "" {
		return q, refuse(http.StatusBadRequest, "Invalid query parameter: %q - this node has none", key)
	}
	if q.from = a.registriesOf(c, byDatacenter.of(c)); q.from == nil {
		return q, refuse(http.StatusInternalServerError, "No path to datacenter: this node answers for %s; add a registry with that datacenter, or set consul.proxy",
			strings.Join(a.datacentersOf(c), ", "))
	}
	q.near, _ = c.Query("near")
	if err := q.block(c); err != nil {
		return q, err
	}
	q.refiltered = c.FiltersIndex()
	if err := q.staleness(c); err != nil {
		return q, err
	}
	for _, pair := range c.Values("node-meta") {
		if q.meta == nil {
			q.meta = map[string]string{}
		}
		key, value := cut(pair)
		q.meta[key] = value
	}
	if text, _ := c.Query("filter"); text != "" {
		q.filter, err = parseFilter(c, text)
	}
	return q, err
}

// staleness reads how stale an answer may be.
func (q *query) staleness(c face.Call) (err error) {
	if text, _ := c.Query("max_stale"); text != "" {
		if q.maxStale, err = time.ParseDuration(text); err != nil {
			return refuse(http.StatusBadRequest, "Invalid max_stale value %q", text)
		}
	}
	if _, cached := c.Query("cached"); cached {
		q.maxStale = 0 // an agent's cache ignores it too
	}
	return nil
}

// tolerates returns an error if an answer is staler than the client allows. Many clients send max_stale with each
// read, so the limit does not hold for frozen services: these clients would get nothing for as long as a freeze lasts.
func (q *query) tolerates(a *registry.Answer) error {
	if q.maxStale > 0 && a.Lags() && a.Age > q.maxStale {
		return refuse(http.StatusInternalServerError, "the registry last confirmed this answer %s ago, and max_stale is %s", a.Age.Round(time.Millisecond), q.maxStale)
	}
	return nil
}

// block reads the parameters of blocking queries.
func (q *query) block(c face.Call) (err error) {
	if text, _ := c.Query("index"); text != "" {
		var ok bool
		if q.index, q.slack, ok = parseIndex(text); !ok {
			return refuse(http.StatusBadRequest, "Invalid index")
		}
	}
	if text, _ := c.Query("wait"); text != "" {
		if q.wait, err = time.ParseDuration(text); err != nil {
			return refuse(http.StatusBadRequest, "Invalid wait time")
		}
	}
	if q.wait <= 0 {
		q.wait = defaultWait
	}
	q.wait = min(q.wait, maxWait)
	q.wait += rand.N(q.wait/16 + 1) // so that clients that began together part, as behind Consul
	return nil
}

// A narrowing says which parameters a route heeds. Consul ignores the others.
type narrowing struct{ tag, passing bool }

// narrow notes the tags that an instance must have, and tells the lookups which
// health counts. The lookups leave the tags for later, because Consul ignores their
// case.
func (q *query) narrow(c face.Call, by narrowing) error {
	q.routes = by.tag
	for _, tag := range c.Values("tag") {
		if by.tag && !hasTag(q.tags, tag) { // each one is looked for in each instance
			q.tags = append(q.tags, tag)
		}
	}
	s := registry.Select{Health: registry.HealthMaintenance, LaterTags: q.tags}
	if text, ok := c.Query("passing"); ok && by.passing {
		passing, err := strconv.ParseBool(text)
		if text != "" && err != nil {
			return refuse(http.StatusBadRequest, "Invalid value for ?passing")
		}
		if text == "" || passing {
			s.Health = registry.HealthPassing
		}
	}
	c.Select(s)
	return nil
}

func cut(pair string) (key, value string) {
	for i := range len(pair) {
		if pair[i] == ':' {
			return pair[:i], pair[i+1:]
		}
	}
	return pair, ""
}

// tagged reports whether an instance has all tags of the query.
func (q *query) tagged(in *registry.Instance) bool {
	s := registry.Select{LaterTags: q.tags}
	return s.HasLaterTags(in)
}

func hasTag(tags []string, want string) bool {
	return slices.ContainsFunc(tags, func(tag string) bool { return strings.EqualFold(tag, want) })
}

// onNode reports whether the query keeps an instance because of its node.
func (q *query) onNode(raw []byte) (bool, error) {
	if len(q.meta) == 0 {
		return true, nil
	}
	var of struct {
		Node struct{ Meta map[string]string }
	}
	if err := json.Unmarshal(raw, &of); err != nil {
		return false, err
	}
	for key, want := range q.meta {
		if got, ok := of.Node.Meta[key]; !ok || got != want {
			return false, nil
		}
	}
	return true, nil
}
