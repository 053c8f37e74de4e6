package node

import (
	"fmt"
	"slices"
	"strings"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/node/tokens"
	"github.com/edgecache/edgecache/registry"
)

// Files in the data directory.
const (
	rotationsFile  = "tokens.json"
	successorsFile = "parent-token.json"
)

// loadRotations reads which tokens were rotated or revoked.
func (n *Node) loadRotations(cfg *config.Config) (err error) {
	o := tokens.Options{
		Node: cfg.Node.Name, File: cfg.InDataDir(rotationsFile), Issued: cfg.Admin.Issued != nil,
		Changed: n.followRotations, Leaves: n.leavesWith, Logger: n.log, Flags: n.source.Flags(cfg.Admin.Listen),
	}
	if n.gossip != nil {
		o.Members = n.gossip
	}
	n.rotations, err = tokens.Load(o, configuredTokens(cfg))
	return err
}

func configuredTokens(cfg *config.Config) (list []tokens.Token) {
	sorted := func(texts []string) []string { return slices.Compact(slices.Sorted(slices.Values(texts))) }
	add := func(section string, t httpd.Token) {
		forLeaves := section == tokens.HTTP && cfg.Leaves.Admits(t.Name)
		// Members compare Rights, and one of release 0.9 writes true for each token if leaves.tokens is empty.
		listed := forLeaves || section == tokens.HTTP && len(cfg.Leaves.Tokens) == 0
		list = append(list, tokens.Token{
			Section: section, Name: t.Name, SHA256: strings.ToLower(t.SHA256), ForLeaves: forLeaves,
			SaveSuccessor: forLeaves && savesSuccessor(cfg, t),
			Rights:        fmt.Sprintf("%q %q %q %t", sorted(t.Scopes), sorted(t.Registries), sorted(t.Read), listed),
			Rules:         section == tokens.Admin && slices.Contains(t.Scopes, "admin") && len(t.Read) == 0,
		})
	}
	for _, t := range cfg.HTTP.Tokens {
		add(tokens.HTTP, t)
	}
	for _, t := range cfg.Admin.Tokens {
		add(tokens.Admin, t)
	}
	return list
}

// savesSuccessor reports whether a leaf could connect to this node with a token of the data port.
// A secret that also opens the admin port stays off the disk even then.
func savesSuccessor(cfg *config.Config, t httpd.Token) bool {
	takesLeaves := (cfg.Clustered() || cfg.Leaves.Listen != "") && cfg.Leaves.Max > 0
	reads := slices.Contains(t.Scopes, "read") || slices.Contains(t.Scopes, "admin")
	opensAdmin := slices.ContainsFunc(cfg.Admin.Tokens, func(a httpd.Token) bool { return strings.EqualFold(a.SHA256, t.SHA256) })
	return takesLeaves && reads && !opensAdmin
}

// followRotations tells the ports first, because a leaf may use a successor at once.
func (n *Node) followRotations() {
	if err := n.server.TokensChanged(); err != nil {
		n.log.Error("a rotation or revocation of a token is not in force on this node", "err", err)
	}
	if n.parent != nil {
		n.parent.OfferSuccessors()
	}
}

func (n *Node) leavesWith(token string) []registry.TokenLeaf {
	if n.parent == nil {
		return nil
	}
	return n.parent.LeavesWith(token)
}

// tokens returns the tokens in force. During a rotation, an entry has the oldest secret,
// with which a new member accepts all.
func (n *Node) tokens() httpd.TokenLists {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	lists := httpd.TokenLists{Leaves: n.config.Leaves.Tokens}
	inForce := func(configured []httpd.Token) (list []httpd.Token) {
		for _, t := range configured {
			if hashes := n.rotations.InForce(strings.ToLower(t.SHA256)); len(hashes) > 0 {
				t.SHA256 = hashes[0]
				list, lists.Successors = append(list, t), append(lists.Successors, hashes[1:]...)
			}
		}
		return list
	}
	lists.HTTP = inForce(n.config.HTTP.Tokens)
	lists.Admin = inForce(n.config.Admin.Tokens)
	return lists
}
