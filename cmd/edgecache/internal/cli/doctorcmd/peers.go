package doctorcmd

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctor"
	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/registry"
)

// lookAtPeers asks the addresses of gossip.join whether they would let this node
// in. What the other members say about the way back, the running node knows.
func (p *patient) lookAtPeers(ctx context.Context, n *doctor.Notes) {
	o := p.cfg.Gossip
	if !p.cfg.Clustered() {
		return
	}
	var others []string
	for _, address := range o.Join {
		if !isOwn(ctx, address, o.PeerListen, o.Advertise) {
			others = append(others, address)
		}
	}
	o.Logger = nil
	errs, err := o.Probe(ctx, others)
	if err != nil {
		return // the configuration's check says why
	}
	for i, err := range errs {
		if err == nil {
			n.Saw("%s accepts this node as a member", others[i])
			p.lookAtMemberlist(ctx, n, o, others[i])
			continue
		}
		if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
			n.Wrong(mendPeer(err), "nobody answers at %s: %v", others[i], op.Err)
			continue
		}
		what, _, _ := strings.Cut(err.Error(), "; set gossip.join") // that is the advice
		mend := mendPeer(err)
		if errors.Is(err, transport.ErrCertificate) && p.hasEndedCertificate() { // an authority that has ended counts as unknown
			mend = "renew this node's expired certificates first"
		}
		n.Wrong(mend, "%s", strings.TrimPrefix(what, "peer "))
	}
	p.lookAtMembers(n, slices.ContainsFunc(errs, func(err error) bool { return errors.Is(err, transport.ErrCertificate) }))
	if p.running != nil && o.Advertise != "" {
		if errs, err := o.Probe(ctx, []string{o.Advertise}); err == nil && errs[0] != nil && !errors.Is(errs[0], transport.ErrCertificate) {
			n.Doubt("set gossip.advertise to an address that leads to gossip.peer_listen of this node", "gossip.advertise, by which others reach this node, does not lead here: %v", errs[0])
		}
	}
}

func (p *patient) hasEndedCertificate() bool {
	files := slices.DeleteFunc(p.cfg.CertificateFiles(), func(f certs.File) bool { return !strings.HasPrefix(f.Setting, "gossip.") })
	return slices.ContainsFunc(new(certs.Watch).Endings(files, "", time.Now()), func(e certs.Ending) bool { return e.IsOver })
}

// lookAtMemberlist finds out whether UDP reaches the gossip port of a peer. Nodes usually
// have the same port in gossip.listen, and if TCP reaches nobody there, this one
// does not.
func (p *patient) lookAtMemberlist(ctx context.Context, n *doctor.Notes, o gossip.Options, peer string) {
	host, _, err := net.SplitHostPort(peer)
	_, port, listenErr := net.SplitHostPort(o.Listen)
	if err != nil || listenErr != nil || port == "0" {
		return
	}
	address := net.JoinHostPort(host, port)
	if address == o.Listen && p.running != nil { // the nodes share a machine, and this one would answer
		return
	}
	switch tcp, udp, err := o.ProbeMemberlist(ctx, address); {
	case err != nil || !tcp:
	case udp:
		n.Saw("%s answers by TCP and UDP", address)
	default:
		n.Doubt("open UDP port "+port+" in the firewalls between the nodes, in both directions", "%s, which should be gossip.listen of that node, answers by TCP and not by UDP", address)
	}
}

// lookAtMembers advises forgetting a silent member only if no certificate is refused, which makes members silent.
func (p *patient) lookAtMembers(n *doctor.Notes, refusedCertificate bool) {
	if p.running == nil {
		return
	}
	alive := 0
	for _, m := range p.members {
		switch what, mend, _ := strings.Cut(m.Problem, ": "); {
		case refusedCertificate && (m.State == "failed" || m.State == "suspect"):
			n.Wrong("fix the certificates first", "member %s does not answer the running node", m.Name)
		case m.State == "failed" || m.State == "suspect":
			n.Wrong("start it, or if it is gone for good: edgecache forget "+p.nameOrID(&m)+p.source.Flags(p.cfg.Admin.Listen), "member %s does not answer the running node", m.Name)
		case m.Warning:
			alive++
			n.Doubt(mendWarning(m.Problem), "member %s: %s", m.Name, m.Problem)
		case m.Problem != "":
			n.Wrong(mend, "member %s: %s", m.Name, what)
		case m.State == "alive":
			alive++
		}
	}
	if why := p.running.Unsynced; why != nil {
		n.Wrong(why.Remedy, "the running node may lack invalidations, and calls every answer stale, because %s", why.Because)
	} else if !p.running.Synced {
		n.Wrong("let most members run and reach each other; `edgecache members` shows them", "the running node may lack invalidations, and calls every answer stale")
	}
	n.Saw("%s alive", term.Plural(alive, "member"))
}

// mendWarning returns what to do about a member that cannot reach something, or differs from the others.
func mendWarning(problem string) string {
	const askIt = "`edgecache doctor` on that node checks what it reaches"
	for finding := range strings.SplitSeq(problem, "; ") {
		if !strings.HasPrefix(finding, "cannot reach ") && !strings.HasPrefix(finding, "and ") { // as in "and 2 more"
			return "give all nodes the same registries, feeds, plugins and tokens, unless they differ on purpose; " + askIt
		}
	}
	return askIt + ", and says how to fix it"
}

// nameOrID returns what names a member in a command: its id if a successor has
// its name.
func (p *patient) nameOrID(m *registry.MemberStatus) string {
	for _, other := range p.members {
		if other.Name == m.Name && other.ID != m.ID {
			return m.ID
		}
	}
	return m.Name
}

// isOwn reports whether an address in gossip.join leads to this node. It is usual
// that all nodes have the same list.
func isOwn(ctx context.Context, address, listen, advertise string) bool {
	if address == advertise {
		return true
	}
	host, port, err := net.SplitHostPort(address)
	at, own, listenErr := net.SplitHostPort(listen)
	if err != nil || listenErr != nil || port != own {
		return false
	}
	found, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return false
	}
	if ip := net.ParseIP(at); ip != nil && !ip.IsUnspecified() {
		return found[0] == at
	}
	interfaces, err := net.InterfaceAddrs()
	if err != nil {
		return false
	}
	for _, i := range interfaces {
		if n, ok := i.(*net.IPNet); ok && n.IP.Equal(net.ParseIP(found[0])) {
			return true
		}
	}
	return false
}

// mendPeer returns what to do if a peer is not reached, or one end refuses the
// other.
func mendPeer(err error) string {
	switch {
	case errors.Is(err, transport.ErrKeys):
		return "give all nodes the same key in gossip.secret_file"
	case errors.Is(err, transport.ErrLabel):
		return "give all nodes the same gossip.label"
	case errors.Is(err, transport.ErrCertificate) && strings.Contains(err.Error(), "expired"): // alerts have no values to compare with
		return "renew the expired certificate; `edgecache doctor` on its node says how"
	case errors.Is(err, transport.ErrCertificate):
		return "give all nodes certificates of one authority, and name that in gossip.tls.ca"
	case errors.Is(err, transport.ErrUnprotected):
		return "set gossip.secret_file or gossip.tls"
	case errors.Is(err, transport.ErrNotAPeer):
		return "set gossip.join to the other node's gossip.peer_listen, not its gossip.listen"
	}
	return "start the node there, open its gossip.peer_listen in the firewall, or take it out of gossip.join"
}
