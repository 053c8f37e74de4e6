package setup

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/internal/model/addresses"
)

// A Role says what the nodes of a [Plan] are.
type Role string

// These are the roles.
const (
	Member Role = "member"
	Leaf   Role = "leaf"
	Parent Role = "parent" // a leaf that takes leaves
)

// Files are the contents of files, by their paths in a folder.
type Files map[string][]byte

// A Plan describes new nodes.
type Plan struct {
	Role     Role
	Hosts    []string // for leaves, the names of folders, each for any number of machines
	Parents  []string // HOST or HOST:PORT that leaves dial; none: the members
	Site     string   // a parent of the site that is behind Parents; "": they tell
	Port     int      // the data port
	Validity time.Duration
	// TrustedProxies are the balancers and leaves that may name a client. Without any, later members get those of the first.
	TrustedProxies []string
	// Shared goes into every folder. Its ConfigFile follows the sections in
	// OwnSections, and must have none of them.
	Shared Files
	// Mirrors are the names of the mirrors in Shared. Leaves may invalidate those, so that a
	// write through a leaf reaches all nodes.
	Mirrors []string
	// Registries are the names of all registries in Shared.
	Registries []string
	// Listens are the values of the keys `listen` in Shared.
	Listens []string
	// Tokens returns the tokens that the members of a cluster accept now. Later
	// nodes must neither accept nor use one that was revoked.
	Tokens func(Cluster) (Tokens, error)
	// Verify, unless it is nil, judges the new folders in a temporary directory. After an error, none is written.
	Verify func(dir string, folders []Folder) (warnings []string, err error)
	// Quote makes a path fit for the commands that errors advise.
	Quote func(path string) string
}

// A Folder is one that was written for a node.
type Folder struct {
	Name string
	URL  string // of the data port; "" for leaves
}

// A Result says what was written.
type Result struct {
	Folders []Folder
	Founded bool      // the cluster is new
	End     time.Time // of the certificates
	// ClientToken says that the nodes accept the token in the operator's file of that name.
	ClientToken bool
	// OwnAddresses says that the Listens of the plan have got the address of each node.
	OwnAddresses bool
	// NewTargets says that later members were added to the targets of Prometheus.
	NewTargets bool
	Warnings   []string

	NewAuthorities bool // a renewal has written those too
}

// Write writes a folder for each host into dir. The first members found the
// cluster, and also get the operator's folder. Write changes no file that exists but
// the lists of the members, and leaves nothing behind if it fails.
func (p Plan) Write(dir string) (*Result, error) {
	hosts, err := parseHosts(p.Hosts, p.Port)
	parents, badParents := parseParents(p.Parents)
	if err := errors.Join(err, badParents, p.validate(hosts)); err != nil {
		return nil, err
	}
	r, folders := &Result{End: time.Now().Add(p.Validity)}, map[string]Files{}
	o, err := readOperator(dir)
	if r.Founded = errors.Is(err, errNoCluster) && p.Role == Member; r.Founded {
		o, err = newOperator(hosts, p.Shared, p.TrustedProxies)
	}
	if err != nil {
		return nil, err
	}
	var s secrets
	if r.Founded {
		folders[OperatorFolder], s = o.files, p.firstSecrets(o, hosts)
	} else if s, err = p.laterSecrets(o, dir, parents, r); err != nil {
		return nil, err
	}
	var names []string
	for _, h := range hosts {
		names = append(names, h.name())
	}
	r.ClientToken = s.members.accept(s.members.HTTP, o.tokens[ClientToken])
	for _, h := range hosts {
		if p.Role == Parent {
			folders[siteFolder(h.name())] = Files{leafToken: []byte(s.below + "\n")}
		}
		own, err := p.filesOf(o, h, names, s, r)
		if err != nil {
			return nil, err
		}
		if folders[h.name()], err = p.withShared(own); err != nil {
			return nil, err
		}
		if sharesMachine := p.Role != Leaf && h.isLoopback() && (len(hosts) > 1 || !r.Founded); sharesMachine {
			text := own[ConfigFile]
			own[ConfigFile] = h.keepToAddress(text, p.Listens)
			r.OwnAddresses = r.OwnAddresses || !bytes.Equal(text, own[ConfigFile])
		}
		f := Folder{Name: h.name()}
		if p.Role != Leaf {
			f.URL = "https://" + h.at(dataPort)
		}
		r.Folders = append(r.Folders, f)
	}
	if err := writeFolders(dir, folders, func(stage string) error { return p.verify(stage, r) }); err != nil {
		return nil, err
	}
	if p.Role == Member && !r.Founded {
		r.NewTargets, err = addTargets(dir, hosts)
	}
	return r, errors.Join(err, o.saveJoin(dir))
}

func (p Plan) verify(stage string, r *Result) error {
	if p.Verify == nil {
		return nil
	}
	warnings, err := p.Verify(stage, r.Folders)
	r.Warnings = append(r.Warnings, warnings...)
	return err
}

// Check returns the mistakes of a plan that do not depend on any file.
func (p Plan) Check() error {
	hosts, err := parseHosts(p.Hosts, p.Port)
	_, badParents := parseParents(p.Parents)
	return errors.Join(err, badParents, p.validate(hosts))
}

func (p Plan) validate(hosts []host) error {
	var errs []error
	switch {
	case p.Role != Member && p.Role != Leaf && p.Role != Parent:
		errs = append(errs, fmt.Errorf("--role %s: member, leaf or parent expected", p.Role))
	case p.Site != "" && len(p.Parents) == 0:
		errs = append(errs, errors.New("--site says who is behind --parent, so it needs that flag"))
	case p.Role == Leaf && len(p.TrustedProxies) > 0:
		errs = append(errs, errors.New("--trusted-proxy is for members and parents; for leaves, add http.trusted_proxies to the file that init writes"))
	case p.Role == Member && len(p.Parents) > 0:
		errs = append(errs, errors.New("a member has no --parent; --role leaf or --role parent expected"))
	case p.Role == Member && slices.ContainsFunc(hosts, func(h host) bool { return h.isLoopback() != hosts[0].isLoopback() }):
		errs = append(errs, errors.New("other machines cannot reach a member on the loopback; give loopback addresses for all hosts, or for none"))
	}
	for _, network := range p.TrustedProxies {
		if _, err := addresses.ParseNetwork(network); err != nil {
			errs = append(errs, fmt.Errorf("--trusted-proxy %q: an address or a network like 10.1.0.0/16 expected", network))
		}
	}
	if p.Port < 1 || p.Port+gossipPort > 65535 {
		errs = append(errs, fmt.Errorf("--port %d: 1 to %d expected", p.Port, 65535-gossipPort))
	}
	return errors.Join(errs...)
}

// parseParents returns the addresses of parents with their ports.
func parseParents(texts []string) (addresses []string, err error) {
	for _, text := range texts {
		port := DefaultPort + peerPort
		if name, digits, err := net.SplitHostPort(text); err == nil {
			n, err := strconv.ParseUint(digits, 10, 16)
			if err != nil || n == 0 {
				return nil, fmt.Errorf("--parent %q: HOST or HOST:PORT expected", text)
			}
			text, port = name, int(n)
		}
		h, err := parseHost(text, port)
		if err != nil {
			return nil, fmt.Errorf("--parent %w", err)
		}
		addresses = append(addresses, h.at(0))
	}
	return addresses, nil
}

// filesOf returns the files of a host, without the shared ones. all are the names of the plan's nodes.
func (p Plan) filesOf(o *operator, h host, all []string, s secrets, r *Result) (Files, error) {
	f, common := Files{CAFile: o.files[CAFile]}, membersName
	switch p.Role {
	case Leaf:
		f[leafToken], f[ConfigFile] = []byte(s.above.token+"\n"), []byte(leafConfig(s.above, p.Port))
		return f, nil
	case Parent:
		if slices.Contains(s.above.addresses, h.at(peerPort)) {
			return nil, fmt.Errorf("%s would be its own parent; --parent names the nodes above it", h.address)
		}
		common = siteName(all)
		admin := NewSecret() // that of the members would let a stolen parent rule them
		f[adminToken], f[leafToken], f[ConfigFile] = []byte(admin+"\n"), []byte(s.above.token+"\n"), []byte(parentConfig(h, parentTokens(s.members, s.below, admin), p.TrustedProxies, s.above))
	case Member:
		expect := len(o.join)
		if !r.Founded {
			expect = max(expect, 2) // it must never begin a cluster alone
		}
		proxies := p.TrustedProxies
		if len(proxies) == 0 {
			proxies = o.proxies
		}
		f[ConfigFile] = []byte(o.memberConfig(h, expect, s.members, proxies))
		for _, name := range []string{membersCAFile, clusterKeyFile, adminToken} {
			f[name] = o.files[name]
		}
	}
	key, keyPEM, err := newKey()
	if err != nil {
		return nil, err
	}
	f[KeyFile] = keyPEM
	id := identityOf(h, key.Public(), p.Role == Member)
	id.names = append(id.names, common)
	f[CertFile], err = o.certify(id, r.End)
	return f, err
}

// withShared adds the shared files to those of a host.
func (p Plan) withShared(f Files) (Files, error) {
	for _, name := range slices.Sorted(maps.Keys(p.Shared)) {
		switch _, taken := f[name]; {
		case name == ConfigFile:
			f[name] = slices.Concat(f[name], []byte("\n"), p.Shared[name])
		case taken:
			return nil, fmt.Errorf("the configuration names a file %s, and init writes another; rename yours", name)
		default:
			f[name] = p.Shared[name]
		}
	}
	return f, nil
}
