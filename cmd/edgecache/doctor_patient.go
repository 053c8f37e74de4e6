package main

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"regexp"
	"strings"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/doctor"
	"github.com/edgecache/edgecache/internal/node"
	"github.com/edgecache/edgecache/internal/term"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/textfile"
)

// A patient is the node that `doctor` looks at.
type patient struct {
	cfg  *node.Config
	made *node.Node // a node with this configuration, which never opens

	running *nodeState // what the running node says; nil: it does not run, or does not tell
	members []registry.MemberStatus
	silent  error          // why a running node does not tell
	process *doctor.Holder // of the running node; nil: it does not run
	other   string         // the name of another node that answers at admin.listen; "": there is none

	dates doctor.Offsets
	asked chan struct{} // closed when the registries have been asked
}

// newPatient loads the configuration, and notes what `check` would say of it. It
// returns nil if no node can start with it.
func newPatient(n *doctor.Notes, o node.Options) *patient {
	const mend = "correct it; `edgecache check` looks at the configuration alone"
	cfg, warnings, err := o.Source.Load()
	for _, w := range warnings {
		n.Doubt(mend, "%s", w)
	}
	if err != nil {
		for _, line := range mistakesOf(err) {
			n.Wrong(mend, "%s", line)
		}
		return nil
	}
	quiet := *cfg
	quiet.Tracing.Endpoint = "" // what this command asks is nobody's lookup
	made, err := node.Try(&quiet, o)
	if err != nil {
		n.Wrong(mend, "%v", err)
		return nil
	}
	if cfg.Clustered() {
		if err := cfg.Gossip.Check(); err != nil {
			n.Wrong(mend, "%v", err)
		}
	}
	file := o.Source.File
	if file == "" {
		file = "no file"
	}
	n.Saw("%s, node %s, %s", file, cfg.Node.Name, term.Plural(len(cfg.Registries), "registry"))
	return &patient{cfg: cfg, made: made, asked: make(chan struct{})}
}

// mistakeCount is the first line of the error if there are several.
var mistakeCount = regexp.MustCompile(`^(configuration: )?\d+ mistakes?$`)

// mistakesOf returns the mistakes in a configuration, without the excerpts of the
// file.
func mistakesOf(err error) (list []string) {
	for line := range strings.Lines(excerptLine.ReplaceAllString(err.Error(), "")) {
		if line = strings.TrimSpace(line); !mistakeCount.MatchString(line) {
			list = append(list, strings.TrimPrefix(line, "configuration: "))
		}
	}
	return list
}

func (p *patient) close() { _ = p.made.Close() } // nothing was ever opened

// askLimit is how long the running node may take for its answers.
const askLimit = 3 * time.Second

// askNode asks the node at admin.listen how it is.
func (p *patient) askNode(ctx context.Context, g *globals) {
	address := reachableListener(p.cfg.Admin.Listen)
	if address == "" {
		return
	}
	c, err := client.New(client.Options{Address: address, Token: g.token, CAFile: g.ca, TLS: p.trust(g.ca), Timeout: askLimit})
	if err != nil {
		return
	}
	defer c.Close()
	var s nodeState
	if s.NodeStatus, err = c.Status(ctx); err == nil && s.Node != p.cfg.Node.Name {
		p.other = s.Node
		return
	}
	if err == nil {
		s.Registries, err = c.Registries(ctx)
	}
	if err == nil {
		s.Plugins, err = c.Plugins(ctx)
	}
	if err == nil {
		p.members, err = c.Members(ctx)
	}
	if err != nil && !isNode(err) {
		return
	}
	holder := doctor.HolderOf(address)
	p.process = &holder
	if err != nil {
		p.silent = explain(c.Address(), err)
		return
	}
	p.running = &s
}

// isNode reports whether a node has refused a question. Any other error means that
// nobody answers, or another program.
func isNode(err error) bool {
	if problem, ok := errors.AsType[*client.Problem](err); ok {
		return problem.Kind() == "unauthenticated" || problem.Kind() == "forbidden"
	}
	return strings.Contains(err.Error(), "certificate") // one end refuses that of the other
}

// trust returns what lets the client trust the certificate that the
// configuration names, whatever names that has. It returns nil if the port has
// no TLS, or the user names the authorities.
func (p *patient) trust(ca string) *tls.Config {
	o := p.cfg.Admin.TLS
	if o.Cert == "" {
		return nil
	}
	if ca != "" {
		return &tls.Config{}
	}
	pair, err := textfile.ReadKeyPair(o.Cert, o.Key)
	if err != nil {
		return &tls.Config{}
	}
	return &tls.Config{
		InsecureSkipVerify: true, // instead of names and authorities, the certificate itself is compared
		VerifyConnection: func(s tls.ConnectionState) error {
			if !s.PeerCertificates[0].Equal(pair.Leaf) {
				return errors.New("another certificate than that of admin.tls.cert")
			}
			return nil
		},
	}
}

// reachableListener returns the address at which this machine reaches one of its
// own listeners, or "" if the system chooses the port.
func reachableListener(listen string) string {
	host, port, err := net.SplitHostPort(listen)
	if err != nil || port == "0" {
		return ""
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host = "localhost"
	}
	return net.JoinHostPort(host, port)
}
