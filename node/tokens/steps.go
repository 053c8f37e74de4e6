package tokens

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/edgecache/edgecache/registry"
)

// Do takes a step for the token with this name on all members that answer, and reports on
// the token. Each step may be repeated. An error says why nothing was done.
func (k *Keeper) Do(ctx context.Context, name string, step registry.TokenStep) (registry.TokenReport, error) {
	k.stepping.Lock()
	defer k.stepping.Unlock()
	report := k.survey(ctx, name) // another member may know of an earlier step
	s := k.now.Load()
	t, err := k.find(s, name)
	var change record
	switch {
	case step.Action == registry.TokenRevoke:
		change, err = k.revoke(s, name, err)
	case err != nil || step.Action == "":
	case len(k.inForce(s.record, t.SHA256)) == 0:
		err = fmt.Errorf("token %s is revoked; edgecache token new makes another", name)
	case k.options.Members != nil && !k.options.Members.Synced():
		err = errors.New("this member is not synced, so it may not see all leaves; ask one that is")
	case step.Action == registry.TokenRotate:
		change, err = k.rotate(s, t, step.Token)
	default:
		if change = k.finish(s, t); len(change) > 0 && !step.Force {
			err = whoWaits(&report)
		}
	}
	if err == nil && len(change) > 0 {
		err = k.allow(s, change)
	}
	if err != nil {
		return registry.TokenReport{}, err
	}
	if step.Action == registry.TokenRotate { // the survey may have reached no other member
		k.trust()
	}
	if len(change) > 0 {
		_ = k.learn(change) // the survey tries again, and reports it
		report = k.survey(ctx, name)
	}
	k.describe(&report, t, step, s.record.with(change), s.record)
	return report, nil
}

// find prefers the data port, because a name may stand for another secret on the admin port.
func (k *Keeper) find(s *state, name string) (Token, error) {
	var names []string
	for _, section := range []string{HTTP, Admin} {
		for _, t := range s.configured {
			if t.Section == section && t.Name == name {
				return t, nil
			}
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return Token{}, fmt.Errorf("this node has no token %q; it has [%s]", name, strings.Join(slices.Compact(names), ", "))
}

// whoWaits returns an error if the end of a rotation would lock out leaves that are connected.
func whoWaits(report *registry.TokenReport) error {
	if report.Waiting > 0 {
		return fmt.Errorf("connected leaves still need the old token (%d); its status names them, and --force locks them out", report.Waiting)
	}
	return nil
}

// rotate adds a successor, unless the token has one whose rotation goes on.
func (k *Keeper) rotate(s *state, t Token, secret string) (record, error) {
	family := s.record.family(k.idOf(t.SHA256))
	newest := last(family)
	before := s.record.entryOf(newest)
	switch forgotten := s.record.hasForgotten(family); {
	case forgotten && secret == "": // with a further successor, the end would lock out the users of this one
		return nil, errors.New("a rotation goes on, but the members have restarted and know only the hash of the new token; " +
			"give that token with --to FILE, or another one if it is lost")
	case forgotten && hashOf(secret) == before.SHA256:
		before.Secret = secret
		return record{newest: before}, nil
	case hashOf(cmp.Or(secret, before.Secret)) == before.SHA256:
		return nil, nil
	}
	secret = cmp.Or(secret, strings.ToLower(rand.Text()+rand.Text()))
	if err := checkSecret(secret); err != nil {
		return nil, fmt.Errorf("the successor: %w", err)
	}
	hash := hashOf(secret)
	_, isKnown := s.record[k.idOf(hash)]
	if isKnown || slices.ContainsFunc(s.configured, func(t Token) bool { return t.SHA256 == hash }) {
		return nil, errors.New("the successor is or was a token already; a new one expected, which the node makes without --to")
	}
	return record{newest: before, k.idOf(hash): {Family: before.Family, Turn: before.Turn + 1, SHA256: hash, Secret: secret}}, nil
}

// finish ends all secrets of a token but the newest.
func (k *Keeper) finish(s *state, t Token) record {
	change, family := record{}, s.record.family(k.idOf(t.SHA256))
	for _, old := range family[:len(family)-1] {
		e := s.record[old]
		e.Fate = replaced
		change[old] = e
	}
	return change
}

// revoke ends the tokens that any connected member has under a name. It returns unknown if there are none.
func (k *Keeper) revoke(s *state, name string, unknown error) (record, error) {
	change := record{}
	end := func(secret id) {
		e := s.record.entryOf(secret)
		e.Fate = revoked
		change[secret] = e
	}
	for _, t := range s.configured {
		if t.Name == name {
			end(k.idOf(t.SHA256))
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, h := range k.heard {
		for _, section := range []string{HTTP, Admin} {
			if p, has := h.prints[section+" "+name]; has {
				end(p.ID)
			}
		}
	}
	if len(change) == 0 {
		return nil, unknown
	}
	return change, nil
}

// allow returns why the node does not make a change.
func (k *Keeper) allow(s *state, change record) error {
	after := s.record.with(change)
	rulesIn := func(r record) bool {
		return slices.ContainsFunc(s.configured, func(t Token) bool { return t.Rules && len(k.inForce(r, t.SHA256)) > 0 })
	}
	switch {
	case k.options.File == "":
		return errors.New("this node has no disk, so a restart would undo it; change the configuration instead")
	case len(after) > max(len(s.record), mostEntries):
		return fmt.Errorf("the cluster remembers %d rotated and revoked tokens, and can take no more; change the configuration instead", len(s.record))
	case rulesIn(s.record) && !rulesIn(after) && !k.options.Issued:
		return errors.New("no token with the scope admin would be left; add another to admin.tokens first, or rotate this one")
	}
	return nil
}

// survey exchanges the record with all members, and asks them for their leaves with a token.
func (k *Keeper) survey(ctx context.Context, name string) registry.TokenReport {
	report := registry.TokenReport{Name: name, Done: true, Leaves: []registry.TokenLeaf{}}
	var mu sync.Mutex // protects report
	add := func(member string, m *message, err error) {
		mu.Lock()
		defer mu.Unlock()
		said := registry.TokenMember{Name: member}
		if err != nil {
			said.Error, report.Done = fmt.Sprintf("%.300s", err), false
		}
		report.Members, report.Leaves = append(report.Members, said), append(report.Leaves, m.Leaves[:min(len(m.Leaves), mostLeaves)]...)
		report.Waiting, report.Moved = report.Waiting+max(m.Waiting, 0), report.Moved+max(m.Moved, 0)
	}
	var asking sync.WaitGroup
	if k.options.Members != nil {
		for _, p := range k.options.Members.Peers() {
			asking.Go(func() {
				answer, err := k.exchange(ctx, p, name)
				add(p.Name, &answer, err)
			})
		}
	}
	asking.Wait()
	var own message
	k.addLeaves(&own, name, false)
	add(k.options.Node, &own, k.learn(nil))
	slices.SortFunc(report.Members, func(a, b registry.TokenMember) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(report.Leaves, func(a, b registry.TokenLeaf) int { return cmp.Compare(a.Name, b.Name) })
	return report
}

// describe adds the state of a token, and what the operator's own files need.
func (k *Keeper) describe(report *registry.TokenReport, t Token, step registry.TokenStep, after, before record) {
	own := k.idOf(t.SHA256)
	family := after.family(own)
	switch {
	case len(family) == 0 || step.Action == registry.TokenRevoke:
		report.State, family = registry.TokenRevoked, nil
	case len(family) > 1:
		report.State, report.Forgotten = registry.TokenRotating, after.hasForgotten(family)
	default:
		report.State = registry.TokenValid
	}
	if report.ForLeaves = t.ForLeaves; t.SHA256 == "" {
		return
	}
	if len(family) > 0 {
		report.SHA256 = after[last(family)].SHA256
		if step.Action != "" {
			report.Token = cmp.Or(after[last(family)].Secret, before[last(family)].Secret)
		}
	}
	report.Former = []string{t.SHA256}
	for _, e := range after {
		if e.Family == after[own].Family && e.SHA256 != "" {
			report.Former = append(report.Former, e.SHA256)
		}
	}
	slices.Sort(report.Former)
	report.Former = slices.DeleteFunc(slices.Compact(report.Former), func(hash string) bool { return hash == report.SHA256 })
	if report.State == registry.TokenValid && report.SHA256 == "" { // it was never rotated
		report.Former = nil
	}
}
