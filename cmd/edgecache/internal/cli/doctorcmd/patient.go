package doctorcmd

import (
	"cmp"
	"context"
	"errors"
	"net"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctor"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/report"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/node"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
)

// A patient is the node that `doctor` looks at.
type patient struct {
	source config.Source
	cfg    *config.Config
	made   *node.Node // a node with this configuration, which never opens

	running   *report.NodeState // what the running node says; nil: it does not run, or does not tell
	members   []registry.MemberStatus
	silent    error          // why a running node does not tell
	frozen    bool           // admin.listen takes connections, and gives no answer in time
	elsewhere bool           // the node runs, but not with this admin port
	process   *doctor.Holder // of the running node; nil: it does not run
	other     string         // the name of another node that answers at admin.listen; "": there is none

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
	if file := o.Source.Overlooked(); file != "" {
		n.Doubt("give --config "+file, "this looks at the defaults, and not at %s in this folder", file)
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
	return &patient{source: o.Source, cfg: cfg, made: made, asked: make(chan struct{})}
}

// mistakeCount is the first line of the error if there are several.
var mistakeCount = regexp.MustCompile(`^(configuration: )?\d+ mistakes?$`)

// mistakesOf returns the mistakes in a configuration, without the excerpts of the
// file.
func mistakesOf(err error) (list []string) {
	for line := range strings.Lines(cli.ExcerptLine.ReplaceAllString(err.Error(), "")) {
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
func (p *patient) askNode(ctx context.Context, g *cli.Globals) {
	address := cli.ReachableListener(p.cfg.Admin.Listen)
	if address == "" {
		return
	}
	g.Address, g.TLS = cli.ListenerURL(p.cfg), cli.Recognise(p.cfg.Admin.TLS.Cert, cmp.Or(g.CA, p.cfg.CLI.CA))
	_ = g.UseCredentials(p.cfg) // the check of secrets reports a file that cannot be read
	o := g.ClientOptions()
	o.Timeout = askLimit
	c, err := client.New(o)
	if err != nil {
		return
	}
	defer c.Close()
	var s report.NodeState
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
	if err != nil && !isNode(err) && !isLate(err) {
		p.findByDisk()
		return
	}
	holder := doctor.HolderOf(address)
	if p.frozen = isLate(err) && p.mayBe(holder, s.Node != ""); isLate(err) && !p.frozen {
		return
	}
	p.process = &holder
	if err != nil {
		p.silent = g.Explain(c.Address(), err)
		return
	}
	p.running = &s
}

// findByDisk finds a node that runs with other settings for its admin port, as it does after an edit.
// It has the data directory, and one of the ports.
func (p *patient) findByDisk() {
	for _, port := range portsOf(p.cfg) {
		holder := doctor.HolderOf(port.Address)
		if holder.PID != 0 && holder.Locks(filepath.Join(p.cfg.Node.DataDir, "LOCK")) {
			p.process, p.elsewhere = &holder, true
			return
		}
	}
}

// isLate reports whether a connection was taken, and no answer came in time.
func isLate(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return false
	}
	late, ok := errors.AsType[net.Error](err)
	return ok && late.Timeout()
}

// mayBe reports whether the holder of admin.listen may be the node: it has said so,
// has the data directory, runs a program of this name, or cannot be looked at.
func (p *patient) mayBe(holder doctor.Holder, said bool) bool {
	return said || holder.PID == 0 || holder.Name == "edgecache" || holder.Locks(filepath.Join(p.cfg.Node.DataDir, "LOCK"))
}

// isNode reports whether a node has refused a question. Any other error means that
// nobody answers, or another program.
func isNode(err error) bool {
	if problem, ok := errors.AsType[*client.Problem](err); ok {
		return problem.Kind() == "unauthenticated" || problem.Kind() == "forbidden"
	}
	return strings.Contains(err.Error(), "certificate") // one end refuses that of the other
}
