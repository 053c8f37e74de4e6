package tokens

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/model/ownership"
)

const (
	mostPrints   = 2000
	rightsLength = 8
	// reloadsTake is how long after the last reload of a member a new difference is no finding.
	reloadsTake = 10 * time.Second
)

var tokenInFinding = regexp.MustCompile(`token (\S+) of \w+\.tokens`)

// Cure says what to do about a finding.
func (k *Keeper) Cure(finding string) string {
	cure := "give all members the same entry and reload each, as with edgecache reload" + k.options.Flags
	if named := tokenInFinding.FindStringSubmatch(finding); named != nil {
		cure += ", or if the token should be gone: edgecache token revoke " + named[1] + k.options.Flags
	}
	return cure
}

// A print describes a token to other members. Its key is the section, a space and the name.
type print struct {
	ID     id     `json:"id"`
	Rights string `json:"rights"`
}

func (k *Keeper) printsOf(configured []Token) map[string]print {
	prints := map[string]print{}
	for _, t := range configured[:min(len(configured), mostPrints)] {
		prints[t.Section+" "+t.Name] = print{k.idOf(t.SHA256), hashOf(t.Rights)[:rightsLength]}
	}
	return prints
}

// current returns prints without the revoked tokens, and with the newest secrets of the others.
func (r record) current(configured map[string]print) map[string]print {
	prints := map[string]print{}
	for key, p := range configured {
		if family := r.family(p.ID); len(family) > 0 {
			prints[key] = print{last(family), p.Rights}
		}
	}
	return prints
}

// hasAnother reports whether a member has a token of the data port with a secret that no
// rotation ties to this node's. Neither can tell which is the newer.
func (s *state) hasAnother(theirs map[string]print, name string) bool {
	key := HTTP + " " + name
	own, other := s.prints[key].ID, theirs[key].ID
	return own != "" && other != "" && !slices.Equal(s.record.family(own), s.record.family(other))
}

func checkPrints(prints map[string]print) error {
	if len(prints) > mostPrints {
		return errors.New("it describes too many tokens")
	}
	for key, p := range prints {
		section, name, _ := strings.Cut(key, " ")
		isKey := isLabel(section) && isLabel(name)
		if !isKey || len(p.ID) != idLength || len(p.Rights) != rightsLength {
			return errors.New("its description of a token is damaged")
		}
	}
	return nil
}

// A described member has told of its tokens.
type described struct {
	id     uint64
	node   string
	prints map[string]print
}

// compare renews the findings, and logs the new ones.
func (k *Keeper) compare(peers []ownership.Peer) {
	k.mu.Lock()
	defer k.mu.Unlock()
	s := k.now.Load()
	members := []described{{0, k.options.Node, s.prints}}
	for _, p := range peers {
		if h := k.heard[p.ID]; h != nil && h.prints != nil {
			members = append(members, described{p.ID, p.Name, h.prints})
		}
	}
	found := findings(s.record, members)
	if time.Since(k.reloaded) < reloadsTake {
		maps.DeleteFunc(found, func(member uint64, _ string) bool { return k.findings[member] == "" })
	}
	for _, m := range members {
		if text := found[m.id]; text != "" && text != k.findings[m.id] {
			k.options.Logger.Warn("members accept different tokens: "+k.Cure(text), "member", m.node, "difference", text)
		}
	}
	k.findings = found
}

// Finding says in which tokens a member differs from most others. 0 stands for this node.
func (k *Keeper) Finding(member uint64) string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.findings[member]
}

func findings(r record, members []described) map[uint64]string {
	if !slices.ContainsFunc(members, func(m described) bool { return !maps.Equal(m.prints, members[0].prints) }) {
		return nil
	}
	for i := range members {
		members[i].prints = r.current(members[i].prints)
	}
	var compared []ownership.Member
	for _, m := range members {
		said := &ownership.Announcement{}
		for _, key := range slices.Sorted(maps.Keys(m.prints)) {
			section, name, _ := strings.Cut(key, " ")
			p := m.prints[key]
			if eachHasItsOwn(members, key) {
				p.ID = ""
			}
			if name != m.node && !strings.HasSuffix(name, "-"+m.node) {
				said.Plugins = append(said.Plugins, ownership.Plugin{Name: "token " + name + " of " + section + ".tokens", Fingerprint: string(p.ID) + p.Rights})
			}
		}
		compared = append(compared, ownership.Member{ID: m.id, Node: m.node, Said: said})
	}
	return ownership.Findings(compared)
}

// eachHasItsOwn reports whether no two members have the same secret for a token of the admin
// port. That is no mishap, since commands go to one node, but clients and leaves go to any.
func eachHasItsOwn(members []described, key string) bool {
	secrets := map[id]bool{}
	for _, m := range members {
		secrets[m.prints[key].ID] = true
	}
	return strings.HasPrefix(key, Admin+" ") && len(secrets) == len(members) && len(members) > 2
}
