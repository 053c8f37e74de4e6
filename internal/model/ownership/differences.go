package ownership

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// mostNamed bounds the findings of one member, and the nodes in one finding.
const mostNamed = 4

// Findings returns, by the id of a member, what it cannot reach and where its
// configuration differs from that of most others. The texts have nothing but
// names.
func Findings(members []Member) map[uint64]string {
	members = slices.Clone(members)
	slices.SortStableFunc(members, func(a, b Member) int { return cmp.Compare(a.Node, b.Node) })
	found := make([][]string, len(members))
	prints := map[string][]string{} // of each part, by member; "": the member lacks it
	orders := make([]string, len(members))
	for i, m := range members {
		found[i] = m.Said.unreached()
		var order []string
		for _, p := range m.Said.parts() {
			if prints[p.Name] == nil {
				prints[p.Name] = make([]string, len(members))
			}
			prints[p.Name][i] += "/" + p.Fingerprint
			order = append(order, p.Name)
		}
		orders[i] = strings.Join(order, "\n")
	}
	complete := true
	for _, part := range slices.Sorted(maps.Keys(prints)) {
		complete = complete && !slices.Contains(prints[part], "")
		compare(members, part, prints[part], found)
	}
	if complete {
		compare(members, "the order of registries, feeds or filters", orders, found)
	}
	texts := map[uint64]string{}
	for i, list := range found {
		if len(list) > 0 {
			texts[members[i].ID] = joinSome(list, "; ")
		}
	}
	return texts
}

// parts returns all that is compared, with the names that operators see.
func (a *Announcement) parts() []Plugin {
	var list []Plugin
	for _, d := range a.Registries {
		list = append(list, Plugin{"registry " + d.Name, d.Fingerprint + strconv.FormatBool(d.Watches)})
	}
	for _, d := range a.Feeds {
		list = append(list, Plugin{"feed " + d.Name, d.Fingerprint})
	}
	return append(list, a.Plugins...)
}

func (a *Announcement) unreached() (list []string) {
	for _, d := range a.Registries {
		if !d.Reaches {
			list = append(list, "cannot reach registry "+d.Name)
		}
	}
	for _, d := range a.Feeds {
		if !d.Reaches {
			list = append(list, "cannot reach the broker of feed "+d.Name)
		}
	}
	return list
}

// compare adds a finding for each member whose fingerprint of a part is not the
// most common one. If several are equally common, all members get a finding.
func compare(members []Member, part string, prints []string, found [][]string) {
	nodes := map[string][]string{}
	for i, p := range prints {
		nodes[p] = append(nodes[p], members[i].Node)
	}
	if len(nodes) < 2 {
		return
	}
	common := slices.SortedFunc(maps.Keys(nodes), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(nodes[b]), len(nodes[a])), cmp.Compare(nodes[a][0], nodes[b][0]))
	})
	for i, own := range prints {
		other := common[0]
		if own == other {
			if other = common[1]; len(nodes[other]) < len(nodes[own]) {
				continue
			}
		}
		others := slices.Clone(nodes[other])
		for _, p := range common {
			if p != own && p != other && p != "" && other != "" && len(nodes[p]) == len(nodes[other]) {
				others = append(others, nodes[p]...)
			}
		}
		format := "%s differs from %s"
		if own == "" {
			format = "lacks %s, unlike %s"
		} else if other == "" {
			format = "has %s, unlike %s"
		}
		found[i] = append(found[i], fmt.Sprintf(format, part, joinSome(others, ", ")))
	}
}

func joinSome(list []string, separator string) string {
	if len(list) <= mostNamed {
		return strings.Join(list, separator)
	}
	return fmt.Sprintf("%s%sand %d more", strings.Join(list[:mostNamed], separator), separator, len(list)-mostNamed)
}

// Differs reports whether a member has announced a registry with another
// fingerprint than the given one.
func (t *Table) Differs(member uint64, registry, fingerprint string) bool {
	for _, m := range t.Members() {
		if m.ID == member {
			return slices.ContainsFunc(m.Said.Registries, func(d Capability) bool { return d.Name == registry && d.Fingerprint != fingerprint })
		}
	}
	return false
}
