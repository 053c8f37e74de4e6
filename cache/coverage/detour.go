package coverage

import (
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/model/traffic"
)

// mostHosts bounds the hosts that a group names.
const mostHosts = 4

// lastingDetours returns the indices of the reads whose list may still send clients past the mirror. They count even if they
// lie before the span: a client may keep a list for long, and the node sees none of the downloads that follow from it.
func lastingDetours(reads []traffic.Read) map[int]bool {
	last := map[string]int{}
	for i := range reads {
		if r := &reads[i]; mayLinkPast(&r.Request) {
			last[r.Name] = i
		} else {
			delete(last, r.Name)
		}
	}
	lasting := map[int]bool{}
	for _, i := range last {
		lasting[i] = true
	}
	return lasting
}

func mayLinkPast(r *traffic.Request) bool {
	return r.Scan != nil || r.Detour != nil && !r.Detour.Redirect
}

// failUnscanned fails the lists that have a copy, but whose links are not known. Any other cause says more.
func (o *Outage) failUnscanned() {
	for _, d := range o.demands {
		for _, k := range d.keys {
			if k.Cause == "" && k.newest.Scan != nil {
				k.Cause = unscanned
			}
		}
	}
}

// describeDetours returns the text and the remedy of the group [PastMirror].
func (o *Outage) describeDetours(group []*demand) (text, remedy string) {
	var all, unlisted, remedies []string
	outside, lacksRule := false, false
	for _, d := range group {
		detour := d.blamed()[0].newest.Detour
		if detour == nil { // the marker of another node may have any reason
			continue
		}
		outside, lacksRule = outside || detour.Outside, lacksRule || detour.LacksRule
		if all = append(all, detour.To); detour.Unlisted {
			unlisted = append(unlisted, detour.To)
		}
	}
	if lacksRule {
		remedies = append(remedies, traffic.DeclareIndex)
	}
	if outside {
		remedies = append(remedies, traffic.ShortenAddress)
	}
	if unlisted != nil {
		remedies = append(remedies, "if the origin keeps its files there, add "+someOf(unlisted)+" to `hosts` (`--hosts`)")
	}
	if remedy = strings.Join(remedies, "; "); remedy != "" && o.OfLeaf {
		remedy = onMembers + remedy
	}
	return "a link or a redirect sends clients past the mirror, to " + someOf(all), remedy
}

func someOf(hosts []string) string {
	slices.Sort(hosts)
	if hosts = slices.Compact(hosts); len(hosts) > mostHosts {
		return strings.Join(hosts[:mostHosts], ", ") + " and others"
	}
	return strings.Join(hosts, ", ")
}
