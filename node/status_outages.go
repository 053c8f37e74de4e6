package node

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/registry"
)

// outages explains what the node does not reach: its parent, registries and feeds. s has all else.
func (n *Node) outages(s *registry.NodeStatus) (list []registry.Outage) {
	if s.Parent != nil && !s.Parent.Connected { // a leaf asks all registries through its parent
		return []registry.Outage{n.parentOutage(s)}
	}
	reserves := sync.OnceValue(n.cache.Reserves)
	for _, r := range n.cache.Registries() {
		faults := fault.Select(s.Faults, r.Name, fault.RegistryKinds...)
		if len(faults) == 0 || !isOutage(faults[0].Kind, r.Kind) {
			continue
		}
		if reserve := reserves()[r.Name]; reserve != nil { // or else a reload has come in between
			list = append(list, n.registryOutage(s, &r, faults, reserve))
		}
	}
	for _, f := range fault.Select(s.Faults, "", fault.FeedDown) {
		if i := slices.IndexFunc(list, func(o registry.Outage) bool { return o.Name == f.Subject }); i >= 0 {
			list[i].Reasons = append(list[i].Reasons, f.Text) // the registry's own feed
		} else {
			list = append(list, n.feedOutage(s, f))
		}
	}
	return list
}

// isOutage reports whether a fault makes requests fail. Where a registry of records
// refuses only the watch, its lookups still work.
func isOutage(kind fault.Kind, of registry.Kind) bool {
	if kind == fault.RegistryRefuses {
		return of == registry.KindResponse
	}
	return kind == fault.RegistryDown || kind == fault.OriginFailing
}

// registryOutage explains the faults of one registry, of which the first is the outage.
func (n *Node) registryOutage(s *registry.NodeStatus, r *registry.RegistryStatus, faults []fault.Fault, reserve *cache.Reserve) registry.Outage {
	f := faults[0]
	o := registry.Outage{Of: "registry", Name: r.Name, Reasons: fault.Texts(faults), Remedy: outageRemedy(f, s.Parent != nil)}
	uncached, otherRequests := "Names that are not cached", "Writes and all other requests fail."
	if n.gossip != nil { // members fetch copies from each other
		uncached, otherRequests = "Names that no member has cached", "Writes fail, and so do other requests unless another member has cached the response."
	}
	subject, others := "registry "+r.Name, uncached+" fail."
	switch {
	case r.Kind == registry.KindResponse:
		o.Of, subject = "mirror", "origin of mirror "+strconv.Quote(r.Name)
		others = otherRequests
	case reserve.Merge != "":
		others = "For other names, the merge " + reserve.Merge + " lacks what this registry has."
	case reserve.Next:
		others = uncached + " fail, unless a later registry has them."
	}
	o.What = "The " + subject + " is down."
	cached := cachedText(s, reserve, r.Kind)
	switch {
	case f.Kind == fault.OriginFailing && reserve.Status != 0: // that may concern one URL, or all
		o.What = fmt.Sprintf("The %s fails requests with status %d.", subject, reserve.Status)
		o.ClientsGet = "Where it fails, " + lowerFirst(cached) + " Without an entry, they get the origin's error."
	case f.Kind == fault.OriginFailing: // so may that
		o.What = "The " + subject + " has not answered the last request."
		o.ClientsGet = "Where it does not answer, " + lowerFirst(cached) + " Without an entry, they get 502 or 504."
		if reserve.Peer {
			o.ClientsGet += " Another member may still reach it, and fetch what can be cached."
		}
	case f.Cause == fault.MembersCredential:
		o.What, o.ClientsGet = "The "+subject+" refuses the members' credential.", refusedText
	case f.Kind == fault.RegistryRefuses && s.Parent != nil:
		o.What = "The " + subject + " refuses this node's credential."
		o.ClientsGet = "Clients get its 401 or 403 for writes, and for reads that bypass the cache."
	case f.Kind == fault.RegistryRefuses:
		o.What = "The " + subject + " refuses this node's credential."
		o.ClientsGet = refusedText
	case f.Cause == fault.Plugin:
		o.What, o.ClientsGet = "The plugin of the "+subject+" fails.", cached+" "+others
	case reserve.Peer:
		o.What = "This node does not reach the " + subject + "."
		o.ClientsGet = "If another member reaches it, clients still get what can be cached. If none does, " + lowerFirst(cached) + " " + others
		if s.Parent == nil {
			o.Remedy += " If only this node fails that check, repair the network from it."
		}
	default:
		o.ClientsGet = cached + " " + others
	}
	if n.refuses(s) {
		o.ClientsGet = "Clients get " + s.Unsynced.ClientsGet + ", because this node is not synced."
	}
	return o
}

const refusedText = "Clients get its 401 or 403 for what is not fresh in the cache, and each refusal deletes the entry."

func lowerFirst(text string) string { return strings.ToLower(text[:1]) + text[1:] }

// outageRemedy returns sentences about what to do.
func outageRemedy(f fault.Fault, onLeaf bool) string {
	const askDoctor = "`edgecache doctor` checks the connection."
	switch {
	case f.Kind == fault.RegistryRefuses, f.Cause == fault.Plugin && !onLeaf:
		return sentence(f.Remedy)
	case onLeaf:
		return "This leaf asks through its parent. Run `edgecache status` on a member, which says why."
	case f.Remedy == "":
		return askDoctor
	}
	return sentence(f.Remedy) + " " + askDoctor
}

func sentence(text string) string { return strings.ToUpper(text[:1]) + text[1:] + "." }

// refuses reports whether the node answers no lookup.
func (n *Node) refuses(s *registry.NodeStatus) bool {
	return s.Unsynced != nil && n.policy == registry.UnsyncedRefuse
}

func (n *Node) parentOutage(s *registry.NodeStatus) registry.Outage {
	explained := fault.Select(s.Faults, "", append([]fault.Kind{fault.NoParent}, fault.RegistryKinds...)...)
	o := registry.Outage{Of: "parent", Name: s.Parent.Name, What: "This leaf has no connection to a parent.",
		Reasons: append([]string{}, fault.Texts(explained)...), Remedy: parentRemedy}
	var all cache.Reserve
	for _, reserve := range n.cache.Reserves() {
		all.Add(*reserve)
	}
	o.ClientsGet = cachedText(s, &all, "") + " Names that are not cached fail, and invalidations do not arrive."
	if len(s.Mirrors) > 0 {
		o.ClientsGet += " A mirror with an `address` asks its origin itself."
	}
	if n.refuses(s) {
		o.ClientsGet = "Clients get " + s.Unsynced.ClientsGet + "."
	} else if s.Unsynced != nil && all.Records > 0 {
		o.ClientsGet += " The lease has expired, so cached answers are marked as stale."
	}
	return o
}

func (n *Node) feedOutage(s *registry.NodeStatus, f fault.Fault) registry.Outage {
	name := f.Subject
	o := registry.Outage{Of: "feed", Name: name, What: "The feed " + name + " is down.",
		ClientsGet: "Clients notice nothing while another member follows the feed.",
		Remedy:     sentence(cmp.Or(f.Remedy, "look up the error in docs/connect/feeds.md")),
		Reasons:    []string{f.Text}}
	polled, ttl := n.cache.PolledFor(name)
	for _, r := range polled {
		o.Reasons = append(o.Reasons, fault.Texts(fault.Select(s.Faults, r, fault.RegistryPolled))...)
	}
	if len(polled) > 0 {
		which := strings.Join(polled, ", ")
		if len(polled) > 3 {
			which = fmt.Sprint(len(polled), " registries")
		}
		o.ClientsGet = fmt.Sprintf("The node polls %s instead, so clients get answers that are fresh for at most %s (`fallback_ttl`).", which, ttl)
	}
	return o
}

// filterOutages explains the filters that fail.
func (n *Node) filterOutages(faults []fault.Fault) (list []registry.Outage) {
	for _, f := range n.plugins.Filters() {
		clientsGet := "Where it fails, clients get unfiltered answers."
		if f.FailClosed {
			clientsGet = "Where it fails, clients get 503, even for what is cached."
		}
		for _, failing := range fault.Select(faults, f.Name, fault.FilterFailing) {
			list = append(list, registry.Outage{Of: "filter", Name: f.Name, What: "The filter " + f.Name + " fails.",
				ClientsGet: clientsGet, Remedy: sentence(failing.Remedy), Reasons: []string{failing.Text}})
		}
	}
	return list
}

// recordNouns has what people call one record of a kind.
var recordNouns = map[registry.Kind]string{registry.KindService: "service", registry.KindResponse: "response", registry.KindValue: "value"}

// cachedText says what clients get from the cache, and what they no longer get.
func cachedText(s *registry.NodeStatus, r *cache.Reserve, kind registry.Kind) string {
	noun := cmp.Or(recordNouns[kind], "record")
	text := servableText(s, r, noun)
	add := func(count int, why string) {
		if count == 1 {
			text += fmt.Sprintf(" One %s is %s", noun, why)
		} else if count > 1 {
			text += fmt.Sprintf(" %d %ss are %s", count, noun, why)
		}
	}
	add(r.TooOld, "too old to be served; if `stale_if_error` sets that limit, raise it and reload.")
	add(r.OtherLogin, "withheld because the node's login has changed; until the origin is back, restore the former token, secret or certificate.")
	return text
}

// servableText returns a sentence about the entries that clients get, and for how long.
// Of entries that are not counted, it promises none.
func servableText(s *registry.NodeStatus, r *cache.Reserve, noun string) string {
	const ifServable = " only if `stale_if_error` allows it and no hard invalidation covers it."
	moreOnDisk := s.Store != nil && s.Store.Entries > uint64(s.Memory.Entries)
	switch {
	case r.Uncounted:
		return "Clients get a cached " + noun + ifServable
	case r.Records == 0 && moreOnDisk:
		return "No " + noun + " in memory may be served, and one on the disk" + ifServable
	case r.Records == 0:
		return "No " + noun + " in this node's cache may be served."
	}
	what, until := "the cached "+noun, " until "+r.First.Format(time.RFC3339)
	if r.Records > 1 {
		what = fmt.Sprintf("the %d cached %ss", r.Records, noun)
	}
	if r.Last.Sub(r.First) > time.Minute {
		until = ", the first" + until + " and the last until " + r.Last.Format(time.RFC3339)
	}
	if moreOnDisk {
		return "Clients get " + what + until + ". That counts only memory, and the disk has more entries. Clients get one from the disk" + ifServable
	}
	return "Clients get " + what + until + "."
}
