package doctorcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctor"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// toldElsewhere has the kinds of faults that other checks report.
var toldElsewhere = slices.Concat(fault.RegistryKinds, fault.FeedKinds,
	[]fault.Kind{fault.MemberDown, fault.MemberDegraded, fault.Unsynced, fault.Alone, fault.ParentDegraded, fault.CertificateEnds})

func (p *patient) lookAtNode(_ context.Context, n *doctor.Notes) {
	switch s := p.running; {
	case s != nil:
		state := "ready"
		if !s.Ready {
			state = "not ready"
		}
		n.Saw("%s runs, %s, up %s", s.Node, state, term.Short(time.Duration(s.UptimeMS)*time.Millisecond))
		p.lookForOtherRegistries(n)
		for _, f := range s.Faults {
			noteFault(n, f)
		}
	case p.frozen:
		n.Wrong("ask again, and look at the machine's load and the node's log; `kill -CONT` wakes a process that was stopped",
			"the node is frozen or overloaded: %s holds admin.listen, and has not answered within %s", p.process, askLimit)
	case p.elsewhere:
		n.Doubt("restart the node if admin.listen or admin.tls was edited, or else give doctor the node's --config, --set and environment",
			"the node runs as %s, but does not answer at admin.listen, %s", p.process, p.cfg.Admin.Listen)
	case p.process != nil && errors.As(p.silent, new(*cli.EndedError)):
		n.Doubt("renew it, and run doctor again", "the node runs, but cannot be asked how it is: %v", p.silent)
	case p.process != nil:
		n.Doubt("give a token with --token-file or EDGECACHE_TOKEN, and the authorities with --ca", "the node runs, but does not say how it is: %v", p.silent)
	case p.other != "":
		n.Doubt("if that is the node you mean, give doctor the same --config, --set and environment, such as --set node.name="+p.other+", or restart it after an edit",
			"node %s answers at admin.listen, but this configuration is that of node %s", p.other, p.cfg.Node.Name)
	default:
		n.Saw("it does not run, or not with this admin.listen")
	}
}

// lookForEdits notices that the running node does not do what its file says. That is no
// fault, because a careful operator runs doctor between an edit and the reload.
func (p *patient) lookForEdits(n *doctor.Notes) {
	if mend := p.applyEdits(); mend != "" {
		n.Doubt(mend, "the node's file was edited, and the running node still uses the former settings")
	}
}

// applyEdits returns how to apply the edits that the running node reports, or "".
func (p *patient) applyEdits() string {
	if p.running == nil {
		return ""
	}
	switch p.running.ConfigNeeds {
	case registry.NeedsReload:
		return "run edgecache reload" + p.source.Flags(p.cfg.Admin.Listen)
	case registry.NeedsRestart:
		return "restart the node; edgecache reload would refuse this edit"
	}
	return ""
}

// noteFault notes one of the faults that the running node reports.
func noteFault(n *doctor.Notes, f fault.Fault) {
	switch {
	case f.Kind == fault.Loading:
		n.Saw("%s", f.Text)
	case f.Kind == fault.KeysOutdated, f.Kind == fault.AddressDown, f.Kind == fault.PluginOutdated, f.Kind == fault.SecretOutdated:
		n.Doubt(f.Remedy, "%s", fault.What(f))
	case f.Kind == fault.ReloadRefused:
		n.Wrong(f.Remedy, "%s", fault.What(f))
	case !slices.Contains(toldElsewhere, f.Kind):
		n.Wrong(cmp.Or(f.Remedy, "look at the node's log, which says more"), "the running node says: %s", cli.Reason("", fault.What(f)))
	}
}

// faults is [fault.Select] for what the running node reports.
func (p *patient) faults(subject string, kinds ...fault.Kind) []fault.Fault {
	if p.running == nil {
		return nil
	}
	return fault.Select(p.running.Faults, subject, kinds...)
}

// lookAtSecrets looks at the files that the configuration names for secrets.
func (p *patient) lookAtSecrets(_ context.Context, n *doctor.Notes) {
	private := 0
	for key, file := range p.cfg.SecretFiles() {
		f, err := os.Open(file)
		if err != nil {
			n.Wrong(fmt.Sprintf("correct %s, or let this user read the file: chown USER %s", key, file), "%s: %v", key, err)
			continue
		}
		info, err := f.Stat()
		f.Close()
		switch inPod := os.Getenv("KUBERNETES_SERVICE_HOST") != ""; {
		case err != nil:
			n.Wrong("correct "+key, "%s: %v", key, err)
		case info.Mode().Perm()&0o007 != 0 && !inPod && os.PathSeparator == '/': // a pod has no other users, and its secrets have such modes
			n.Doubt("chmod o= "+file, "%s: every user of this machine has access to %s", key, file)
		default:
			private++
		}
	}
	if private > 0 {
		n.Saw("%s", term.Plural(private, "private file"))
	}
}

func (p *patient) lookAtCertificates(_ context.Context, n *doctor.Notes) {
	now := time.Now()
	for _, e := range new(certs.Watch).Endings(p.cfg.CertificateFiles(), p.cfg.Node.Name, now) {
		n.Wrong(e.Remedy, "%s", e.What)
	}
	for _, o := range p.cfg.MirrorPorts {
		for i := 0; p.running != nil && i < len(o.Domains); i++ { // only the node knows why it cannot renew one
			for _, f := range fault.Select(p.running.Faults, o.Domains[i], fault.CertificateEnds) {
				n.Wrong(f.Remedy, "%s", fault.What(f))
			}
		}
	}
	for _, m := range p.members {
		for _, f := range fault.FromTexts(fault.CertificateEnds, m.Certificates.List()) {
			if m.Name != p.cfg.Node.Name {
				n.Wrong(f.Remedy, "member %s: %s", m.Name, fault.What(f))
			}
		}
	}
	look := func(section, listen string, o httpd.TLSOptions, hosts []string) {
		if o.Cert == "" {
			return
		}
		if host, _, err := net.SplitHostPort(listen); err == nil && len(hosts) == 0 && host != "" && !net.ParseIP(host).IsUnspecified() {
			hosts = []string{host}
		}
		doctor.Certificate{Section: section, Cert: o.Cert, Key: o.Key, Hosts: hosts}.Look(n, now)
	}
	look("http.tls", p.cfg.HTTP.Listen, p.cfg.HTTP.TLS, p.cfg.HTTP.Hosts)
	look("admin.tls", p.cfg.Admin.Listen, p.cfg.Admin.TLS, p.cfg.Admin.Hosts)
	look("nacos.tls", p.cfg.Nacos.Listen, httpd.TLSOptions(p.cfg.Nacos.TLS), p.cfg.HTTP.Hosts)
	look("leaves.tls", "", httpd.TLSOptions{Cert: p.cfg.Leaves.TLS.Cert, Key: p.cfg.Leaves.TLS.Key}, nil)
	for key, o := range p.cfg.MirrorPorts {
		look(key+".listen_tls", o.Listen, httpd.TLSOptions(o.ListenTLS), p.cfg.HTTP.Hosts)
	}
	if o := p.cfg.Gossip.TLS; o.Cert != "" {
		doctor.Certificate{Section: "gossip.tls", Cert: o.Cert, Key: o.Key, CA: o.CA}.Look(n, now)
	}
}

// portsOf returns the ports at which a configuration lets a node listen.
func portsOf(c *config.Config) []doctor.Port {
	ports := []doctor.Port{{Key: "http.listen", Address: c.HTTP.Listen, TCP: true}, {Key: "admin.listen", Address: c.Admin.Listen, TCP: true}}
	if c.DNS.Listen != "" {
		ports = append(ports, doctor.Port{Key: "dns.listen", Address: c.DNS.Listen, TCP: true, UDP: true})
	}
	for _, address := range c.Nacos.Addresses() {
		ports = append(ports, doctor.Port{Key: "nacos.listen", Address: address, TCP: true})
	}
	ofMirror := func(key, address string) { // mirrors may share a port, and a backend has none
		if address != "" && !slices.ContainsFunc(ports, func(p doctor.Port) bool { return p.Address == address }) {
			ports = append(ports, doctor.Port{Key: key, Address: address, TCP: true})
		}
	}
	for key, o := range c.MirrorPorts {
		ofMirror(key+".listen", o.Listen)
		ofMirror(key+".listen_redirect", o.ListenRedirect)
	}
	if c.Leaves.Listen != "" {
		ports = append(ports, doctor.Port{Key: "leaves.listen", Address: c.Leaves.Listen, TCP: true})
	}
	if c.Clustered() {
		ports = append(ports, doctor.Port{Key: "gossip.peer_listen", Address: c.Gossip.PeerListen, TCP: true})
		if c.Gossip.Listen != "" {
			ports = append(ports, doctor.Port{Key: "gossip.listen", Address: c.Gossip.Listen, TCP: true, UDP: true})
		}
	}
	return ports
}

func (p *patient) lookAtPorts(_ context.Context, n *doctor.Notes) {
	ports := portsOf(p.cfg)
	for i := range ports {
		ports[i].Apply = p.applyEdits()
	}
	doctor.LookAtPorts(n, ports, p.process)
}

func (p *patient) lookAtDisk(_ context.Context, n *doctor.Notes) {
	dir := p.cfg.Node.DataDir
	if dir == "" {
		n.Saw("none: node.data_dir is empty")
		return
	}
	if p.running != nil && p.running.Store != nil && p.running.Store.State != "ok" {
		n.Wrong("see what happens when a disk fails, in docs/operate/troubleshooting.md", "the running node calls its disk %s: %s", p.running.Store.State, p.running.Store.Error)
	}
	at, _, err := config.ExistingDir(dir)
	if err != nil {
		n.Wrong("let the user that runs the node enter the directories above it", "%s: %v", dir, err)
		return
	}
	doctor.Disk{
		Dir: dir, At: at, Lock: filepath.Join(dir, "LOCK"), MinFree: float64(p.cfg.Store.MinFree), MaxReserve: p.cfg.Store.Reserve(math.MaxInt64),
		Running: p.process != nil || cli.ReachableListener(p.cfg.Admin.Listen) == "",
	}.Look(n)
}

func (p *patient) lookAtLimits(_ context.Context, n *doctor.Notes) {
	l := doctor.Limits{Connections: p.cfg.HTTP.Limits.Connections, Memory: uint64(p.cfg.Cache.Memory)}
	if p.process != nil {
		l.Node = *p.process
	}
	l.Look(n)
}

// lookAtClock waits until the registries have said what time it is.
func (p *patient) lookAtClock(ctx context.Context, n *doctor.Notes) {
	select {
	case <-p.asked:
	case <-ctx.Done():
	}
	p.dates.Look(n)
}

// lookAtPlugins relies on the configuration's check, which has compiled them all,
// and has checked their signatures.
func (p *patient) lookAtPlugins(_ context.Context, n *doctor.Notes) {
	if made := p.made.Plugins(); len(made) > 0 {
		n.Saw("%s can run", term.Plural(len(made), "plugin"))
		if guest.Interprets() {
			n.Doubt("its compiler needs "+guest.CompilerNeeds+"; give a virtual machine the processor type host or x86-64-v2", "plugins run in wazero's interpreter, which is many times slower")
		}
	}
	if p.running == nil {
		return
	}
	for _, s := range p.running.Plugins {
		if why := s.Problem(); why != "" {
			n.Wrong("the node's log has the first failure; `edgecache plugin test` runs the plugin alone", "%s fails in the running node: %s", s.Name, cli.Reason(s.Name, why))
		}
	}
}

func (p *patient) lookAtFeeds(_ context.Context, n *doctor.Notes) {
	if p.running == nil {
		return
	}
	for _, f := range p.running.Feeds {
		if f.LastError == "" {
			n.Saw("%s %s", f.Name, f.State)
		}
	}
	for _, f := range p.faults("", fault.FeedKinds...) {
		mend := "docs/connect/feeds.md lists the reasons"
		if f.Remedy != "" {
			mend = f.Remedy + "; " + mend
		}
		n.Wrong(mend, "%s", cli.Reason(f.Subject, f.Text))
	}
}
