package setup

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/base/durable"
)

// Present is what the members use, besides their tokens. The zero value says that it is not known.
type Present struct {
	Join                []string // host:port of all members
	Registries, Mirrors []string // by name
}

// secrets are the tokens of a plan's nodes.
type secrets struct {
	members Tokens // what the members accept; may be empty for leaves
	above   uplink
	below   string // with which their own leaves dial them
}

func (p Plan) firstSecrets(o *operator, hosts []host) (s secrets) {
	s.members = ownTokens(o.tokens[leafToken], o.tokens[adminToken])
	if leaf := &s.members.HTTP[0]; len(p.Mirrors) > 0 {
		leaf.Scopes, leaf.Registries = append(leaf.Scopes, "invalidate"), p.Mirrors
	}
	s.members.HTTP = slices.Insert(s.members.HTTP, 0, hashed("client", o.tokens[ClientToken], "read"))
	s.members.Admin = append(s.members.Admin, o.addScrapeJob(hosts))
	return s
}

// laterSecrets asks the members what they use, and gives the operator their addresses.
func (p Plan) laterSecrets(o *operator, dir string, parents []string, r *Result) (s secrets, err error) {
	if s.above, err = o.uplinkTo(dir, parents, p.Site); err != nil {
		return s, err
	}
	if p.Role != Leaf || s.above.site == "" {
		if s.members, err = p.askMembers(o, dir, r); err != nil {
			return s, err
		}
	}
	if p.Role != Member && s.above.site == "" {
		if err := o.checkLeafToken(dir, s.members, p.Quote, r); err != nil {
			return s, err
		}
	}
	if err := s.above.checkSiteToken(dir); err != nil {
		return s, err
	}
	if len(s.members.Join) > 0 && !slices.Equal(slices.Sorted(slices.Values(o.join)), s.members.Join) {
		o.join, o.joinChanged = s.members.Join, true
	}
	if len(parents) == 0 {
		s.above.addresses = o.join
	}
	s.below = NewSecret()
	r.Warnings = append(r.Warnings, o.expectCommonName(dir, &s.above)...)
	return s, nil
}

// askMembers returns their tokens, and checks the operator's own.
func (p Plan) askMembers(o *operator, dir string, r *Result) (Tokens, error) {
	c, err := o.cluster(dir)
	if err != nil {
		return Tokens{}, err
	}
	members, err := p.Tokens(c)
	switch {
	case err != nil && p.Role == Leaf: // it accepts no tokens, so it can do no harm
		r.Warnings = append(r.Warnings, fmt.Sprintf("the leaves get %s unchecked: %v", filepath.Join(dir, OperatorFolder, leafToken), err))
		return Tokens{}, nil
	case err != nil:
		return members, err
	case p.Role != Leaf && !members.accept(members.Admin, c.AdminToken):
		return members, fmt.Errorf("%s is not in admin.tokens of the members; write one of those tokens into the file", c.AdminTokenFile)
	case p.Role == Member:
		r.Warnings = append(r.Warnings, p.otherRegistries(members.Registries)...)
	}
	return members, nil
}

// checkLeafToken returns an error if the members would refuse the operator's token for leaves.
func (o *operator) checkLeafToken(dir string, members Tokens, quote func(string) string, r *Result) error {
	if len(members.HTTP) == 0 {
		return nil
	}
	forLeaves := slices.DeleteFunc(slices.Clone(members.HTTP), func(t Token) bool { return !link.LeavesOptions{Tokens: members.Leaves}.Admits(t.Name) })
	if !members.accept(forLeaves, o.tokens[leafToken]) {
		file := filepath.Join(dir, OperatorFolder, leafToken)
		return fmt.Errorf("%s is not in http.tokens of the members, or not for leaves; %s", file, o.leafTokenCure(dir, file, members.HTTP, forLeaves, quote))
	}
	for _, t := range forLeaves {
		beyond := slices.DeleteFunc(slices.Clone(members.Mirrors), t.invalidates)
		if len(beyond) > 0 && accepts([]Token{t}, o.tokens[leafToken]) {
			r.Warnings = append(r.Warnings, fmt.Sprintf("a PURGE through these leaves to the mirrors %s invalidates only that leaf; "+
				"give token %s the scope invalidate and these registries on all members, and reload them", list(beyond), t.Name))
		}
	}
	return nil
}

func (o *operator) leafTokenCure(dir, file string, all, forLeaves []Token, quote func(string) string) string {
	switch {
	case accepts(all, o.tokens[leafToken]):
		return "add its name to their leaves.tokens and reload them, or write a token for leaves into the file"
	case len(forLeaves) == 0:
		return NewLeafToken(file)
	}
	name := forLeaves[max(0, slices.IndexFunc(forLeaves, func(t Token) bool { return t.Name == "leaf" }))].Name
	member := append(MemberConfigs(dir), filepath.Join(dir, nodeAt(o.join[0]), ConfigFile))[0]
	return fmt.Sprintf("if it was revoked or replaced, write the present one into the file; if the members are rebuilt from older files, run `edgecache token rotate %s --to %s --config %s`",
		name, quote(file), quote(member))
}

// checkSiteToken goes by the folder of the parent, because the operator may not reach a site.
func (u uplink) checkSiteToken(dir string) error {
	parent, file := filepath.Join(dir, u.site, ConfigFile), filepath.Join(dir, siteFolder(u.site), leafToken)
	if _, err := os.Stat(parent); u.site == "" || err != nil || hasHash(parent, Hash(u.token)) {
		return nil
	}
	return fmt.Errorf("%s is not in http.tokens of %s; write the site's present token into the file, or if it is revoked, %s",
		file, parent, NewLeafToken(strings.Join(append(filesWith(dir, leafToken, Hash(u.token)), "the token_file of its leaves"), ", ")))
}

func (t Token) invalidates(registry string) bool {
	hasScope := slices.Contains(t.Scopes, "invalidate") || slices.Contains(t.Scopes, "admin")
	return hasScope && (len(t.Registries) == 0 || slices.Contains(t.Registries, registry))
}

// otherRegistries warns if the shared configuration has gone out of date. Members show no
// settings, which may be secret, so only the names can be compared.
func (p Plan) otherRegistries(present []string) []string {
	isPart := func(name string) bool { // such as the keys of Consul
		return !slices.Contains(p.Registries, name) && slices.ContainsFunc(p.Registries, func(of string) bool { return strings.HasPrefix(name, of+".") })
	}
	present = slices.Sorted(slices.Values(slices.DeleteFunc(slices.Clone(present), isPart)))
	if own := slices.Sorted(slices.Values(p.Registries)); len(present) > 0 && !slices.Equal(own, present) {
		return []string{fmt.Sprintf("the members have the registries %s, and the new folders %s; delete those folders, and run init again with the members' present sections in --shared",
			list(present), list(own))}
	}
	return nil
}

func joinList(addresses []string) []byte {
	return []byte("# The members that init asks, and that later nodes dial. It updates this list when they answer.\n" + strings.Join(addresses, "\n") + "\n")
}

func (o *operator) saveJoin(dir string) error {
	if !o.joinChanged {
		return nil
	}
	return durable.WriteFile(filepath.Join(dir, OperatorFolder, joinFile), joinList(o.join))
}
