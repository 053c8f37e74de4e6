//go:build linux

package promises_test

import (
	"encoding/json"
	"time"

	"github.com/edgecache/edgecache/internal/testkit/relay"
	"github.com/edgecache/edgecache/registry"
)

type object = map[string]any

// text returns JSON, which is YAML too.
func text(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err) // the tests pass only maps, lists, texts and numbers
	}
	return string(b)
}

const (
	poll     = time.Second // of all types that poll
	shortTTL = 2 * time.Second
	longTTL  = time.Hour       // with which only a watch or a feed brings a change
	fallback = 5 * time.Second // the TTL while nobody follows a watch or a feed
	rescan   = 4 * time.Second

	motoRound = 8 * time.Second // a poll asks for each service, and moto takes long for a signed request
)

// A driver runs one type of registry, and has what the manual promises of it.
type driver struct {
	name     string
	registry string // the type
	kind     registry.Kind
	feed     string // the type; "": none
	open     func(r *run) *server
	twin     func(r *twinRun) // plays a twin run, which needs no open
	only     string           // the twin's one shape; "": it has all
	alone    bool             // no other case begins until the twin lets it
	costly   bool             // the twin runs only if -case names it
	installs []string         // its servers, each as the end of a command scripts/install/…

	defaultTimers bool // the twin's nodes back off, and doubt empty answers, for as long as users' nodes do

	// few are the driver's cases in the plan, without its name. It meets the other
	// combinations only in random cases. nil: the plan has all pairs.
	few []string
	// also are cases that the plan has beside all pairs.
	also []string

	follows     bool          // a watch or a feed brings changes, whatever the TTL is
	listFollows bool          // and new names too
	arrival     time.Duration // how long that takes
	listPause   time.Duration // how much longer a change of the list takes
	alive       time.Duration // for how long a watch's sign of life keeps answers fresh
	vanish      time.Duration // how much longer a removal takes

	fixedNames bool // the configuration has the names
	unlisted   bool // the registry cannot list its names
	plainNames bool // a name can have no capital and no further slash
	ownCopy    bool // nodes take no records from each other
	local      bool // no network lies between a node and the registry
	fragile    bool // a record that cannot be read ends its watch, as its page says
	declines   bool // it has a watch, which its configuration turns off
	login      bool // the server can refuse the nodes' credentials
	loginLists bool // it then still answers lookups, so leaves see no fault
	padded     bool // a node keeps the padding that serve adds to its answers in the shape small
	longOnly   bool // the driver before it has the same name, and the short TTL
	handled    bool // a cacheable handler answers for the mirror
	content    bool // a rule says that some private responses of the mirror are content
	compiles   bool // each node compiles its plugin for seconds
}

// A server is a registry that runs.
type server struct {
	addresses []string                         // for each of which a node gets a relay
	entry     func(w way) object               // returns the type's own keys
	put       func(name, address string) error // gives a name one instance, or content that has the address
	reset     func()                           // restarts it without its data
	refuse    func(on bool)                    // of a driver with login
	hide      func(on bool)                    // of a local driver: the outage

	folder string       // what all names begin with
	beside object       // a second registry, with which a merge unites the first
	broker *relay.Relay // of a feed
	feed   object       // the feed's own keys
}

// A way is how a node gets to the registry.
type way struct {
	addresses []string
	secret    string
}

func (w way) url() string { return "http://" + w.addresses[0] }

const (
	service  = registry.KindService
	agent    = registry.KindAgent
	mcp      = registry.KindMCP
	tools    = registry.KindTools
	value    = registry.KindValue
	keys     = registry.KindKeys
	mirrored = registry.KindResponse
)

// drivers needs a row for each type of registry with each of its kinds, and for each
// type of feed. The times are those of docs/reference/freshness.md.
var drivers = []*driver{
	{name: "a2a", registry: "a2a", kind: agent, open: openA2A, fixedNames: true, login: true},
	{name: "cloudmap", registry: "wasm", kind: service, open: openCloudMap, installs: []string{"moto"}, follows: true, arrival: poll + motoRound, alive: 2 * time.Minute, plainNames: true,
		few: []string{"alike/long/dead+bad+restored"}},
	{name: "consul", registry: "consul", kind: service, open: openConsul, installs: []string{"consul"}, follows: true, listFollows: true, listPause: time.Second, alive: 2 * time.Minute,
		also: []string{"slow-leaves/long/unasked+confirmed+forgotten"}},
	{name: "consul-keys", registry: "consul", kind: keys, open: openConsulKeys, installs: []string{"consul"}, follows: true, listFollows: true, alive: 2 * time.Minute,
		few: []string{"one/short/dead+verify+empty", "alike/long/reload+kill+hard", "behind/long/dead+restored"}},
	{name: "content", registry: "http", kind: mirrored, open: openMirrored, unlisted: true, content: true,
		few: []string{"leaves/short/withdrawn"}},
	{name: "dns", registry: "wasm", kind: service, open: openDNS, installs: []string{"resolvers"}, plainNames: true, unlisted: true,
		few: []string{"alike/short/hung+dead+kill"}},
	{name: "docker", registry: "wasm", kind: service, open: openDocker, installs: []string{"docker"}, follows: true, alive: 2 * time.Minute,
		few: []string{"alike/long/dead+kill"}},
	{name: "etcd", registry: "etcd", kind: service, open: openEtcd, installs: []string{"etcd", "etcd newest"}, follows: true, alive: 20 * time.Second,
		also: []string{"balanced-leaves/long/unsynced+rebuilt+missed"}},
	{name: "eureka", registry: "wasm", kind: service, open: openEureka, installs: []string{"eureka"}, follows: true, arrival: poll + eurekaCache, alive: 2 * time.Minute, plainNames: true, compiles: true,
		few: []string{"one/long/dead+kill+bad"}},
	{name: "file", registry: "file", kind: service, open: openFile, follows: true, listFollows: true, alive: 2 * time.Minute, local: true},
	{name: "handler", registry: "http", kind: mirrored, open: openMirrored, unlisted: true, handled: true, compiles: true,
		few: []string{"alike/short/dead+kill+hard", "leaves/short/link+leaf+verify"}},
	{name: "http", registry: "http", kind: mirrored, open: openMirrored, unlisted: true, padded: true,
		few: []string{"settings/short/dead+kill+hard", "mixed/short/hung+verify+restored", "leaves/short/link+leaf+parent"}},
	{name: "http", registry: "http", feed: "kafka", kind: mirrored, open: openPurgedMirror, follows: true, longOnly: true, unlisted: true, padded: true,
		few: []string{"leaves/long/link+dead", "small/long/verify"}},
	{name: "httpjson", registry: "httpjson", kind: service, open: openHTTPJSON, login: true, padded: true},
	{name: "httpjson-poll", registry: "httpjson", kind: service, open: openPolledJSON, follows: true, listFollows: true, arrival: poll, alive: 2 * time.Minute, login: true,
		also: []string{"old-member/long/link+hard"}},
	{name: "kafka", registry: "httpjson", feed: "kafka", kind: service, open: openKafka, follows: true, padded: true,
		also: []string{"small/long/soft"}},
	{name: "kubernetes", registry: "kubernetes", kind: service, open: openKubernetes, plainNames: true, follows: true, listFollows: true, alive: 80 * time.Second, login: true,
		also: []string{"old-leaf/long/leaf+link+hard"}},
	{name: "mcp", registry: "mcp", kind: mcp, open: openMCP, alive: 2 * poll, vanish: rescan, ownCopy: true, login: true},
	{name: "merge", registry: "merge", kind: service, open: openMerge, follows: true, listFollows: true, arrival: poll, alive: 2 * time.Minute, login: true},
	{name: "nacos", registry: "nacos", kind: service, open: openNacos, follows: true, listFollows: true, arrival: poll, alive: 40 * time.Second},
	{name: "nacos-agent", registry: "nacos", kind: agent, open: openNacosAgents, follows: true, listFollows: true, arrival: poll, alive: 40 * time.Second},
	{name: "nacos-mcp", registry: "nacos", kind: mcp, open: openNacosServers, follows: true, listFollows: true, arrival: poll, alive: 40 * time.Second},
	{name: "nats", registry: "httpjson", feed: "nats", kind: service, open: openNATS, installs: []string{"nats"}, follows: true, padded: true},
	{name: "postgres", registry: "wasm", kind: service, open: openPostgres, installs: []string{"postgres"}, follows: true, alive: 2 * time.Minute, login: true, compiles: true,
		few: []string{"one/long/dead+refused+restored"}},
	{name: "redis", registry: "redis", kind: value, open: openRedis, installs: []string{"redis", "redis newest"}, follows: true, login: true},
	{name: "redis-service", registry: "redis", kind: service, open: openRedis, installs: []string{"redis", "redis newest"}, follows: true, login: true},
	{name: "tools", registry: "tools", kind: tools, open: openTools, fixedNames: true, login: true},
	{name: "wasm", registry: "wasm", kind: service, open: openWASM, fragile: true, follows: true, arrival: poll, alive: 2 * time.Minute, login: true},
	{name: "wasm-listed", registry: "wasm", kind: service, open: openListedWASM, declines: true, login: true,
		few: []string{"alike/short/dead+hard"}},
	{name: "wasm-script", registry: "wasm", kind: service, open: openScript, follows: true, arrival: poll, alive: 2 * time.Minute, login: true, compiles: true,
		few: []string{"alike/long/dead+hard", "leaves/short/kill+hung"}},
	{name: "wasm-unpolled", registry: "wasm", kind: service, open: openUnpolledWASM, declines: true, login: true,
		few: []string{"one/short/mute+dead+refused"}}, // with three faults it begins early, and ends long before the plan
	{name: "zookeeper", registry: "wasm", kind: service, open: openZooKeeper, installs: []string{"zookeeper"}, follows: true, alive: 2 * time.Minute, login: true, loginLists: true,
		few: []string{"alike/long/dead+kill+bad", "one/long/hung+refused+restored"}},
}

// promise returns what a node with this TTL owes.
func (d *driver) promise(ttl time.Duration, watches bool) promise {
	p := promise{arrival: ttl, lists: ttl, vanish: d.vanish, freshFor: max(ttl, d.alive)}
	if watches && d.follows {
		p.arrival = d.arrival
	}
	if watches && d.listFollows {
		p.lists = d.arrival + d.listPause
	}
	return p
}
