package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/certs"
)

// The certificates of all members have one name in common, and so have those of a site's parents.
// A leaf expects it where it dials an address that no certificate has, such as a load balancer's.
const (
	commonDomain = ".edgecache.internal"
	membersName  = "members" + commonDomain
	sitePrefix   = "below-"
)

// siteName returns the common name of a site's parents, given the names of their nodes.
func siteName(parents []string) string { return slices.Min(parents) + ".site" + commonDomain }

func isCommonName(name string) bool { return strings.HasSuffix(name, commonDomain) }

// siteFolder returns the folder with the token of the leaves below a parent. Each
// site has its own, so that a stolen leaf reaches no other site and no member.
func siteFolder(parent string) string { return filepath.Join(OperatorFolder, sitePrefix+parent) }

// siteToken returns the token of the leaves below a node, or "" if init has written no such parent.
func siteToken(dir, parent string) (string, error) {
	token, err := textfile.ReadSecret(filepath.Join(dir, siteFolder(parent), leafToken))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return token, err
}

// withCommonName adds the name that the certificates of older folders lack.
func withCommonName(dir, node string, id identity) identity {
	if slices.ContainsFunc(id.names, isCommonName) {
		return id
	}
	name := membersName
	if !id.member {
		name = siteName(parentsOfSite(dir, node))
	}
	id.names = append(slices.Clone(id.names), name)
	return id
}

// parentsOfSite returns a parent, and those whose leaves have the same token.
func parentsOfSite(dir, parent string) []string {
	parents := []string{parent}
	token, _ := siteToken(dir, parent) // without it, the parent is a site of its own
	folders, _ := fs.Glob(os.DirFS(filepath.Join(dir, OperatorFolder)), sitePrefix+"*")
	for _, folder := range folders {
		other := strings.TrimPrefix(folder, sitePrefix)
		if theirs, _ := siteToken(dir, other); token != "" && theirs == token {
			parents = append(parents, other)
		}
	}
	return parents
}

// An uplink says how leaves reach their parents.
type uplink struct {
	addresses  []string
	site       string // a parent of the site whose token the leaves get; "": the members
	token      string
	serverName string // "": each address is in a certificate
}

// nodeAt returns the name of the node that init would write for an address.
func nodeAt(address string) string {
	name, _, _ := net.SplitHostPort(address) // parseHost refuses what is left of a wrong address
	if h, err := parseHost(name, DefaultPort); err == nil {
		return h.name()
	}
	return ""
}

// ParentConfigs returns where init would have written the configurations of the parents that a plan names.
func (p Plan) ParentConfigs(dir string) (files []string) {
	addresses, _ := parseParents(p.Parents) // Check reports the error
	if p.Site != "" {
		addresses = slices.Insert(addresses, 0, net.JoinHostPort(strings.Trim(p.Site, "[]"), "1"))
	}
	for _, address := range addresses {
		if node := nodeAt(address); node != "" {
			files = append(files, filepath.Join(dir, node, ConfigFile))
		}
	}
	return files
}

func (o *operator) isMember(dir, address string) bool {
	_, err := os.Stat(filepath.Join(dir, nodeAt(address), membersCAFile))
	return err == nil || slices.ContainsFunc(o.join, func(member string) bool { return nodeAt(member) == nodeAt(address) })
}

// uplinkTo finds out whose leaves those are that dial some addresses. site names a parent that
// is behind them, if the operator has said so.
func (o *operator) uplinkTo(dir string, addresses []string, site string) (u uplink, err error) {
	known := addresses
	if site != "" {
		known = append([]string{net.JoinHostPort(strings.Trim(site, "[]"), "1")}, addresses...)
	}
	var first string
	for i, address := range known {
		node := nodeAt(address)
		token, err := siteToken(dir, node)
		switch {
		case err != nil:
			return u, err
		case token != "":
		case i == 0 && site != "":
			return u, fmt.Errorf("--site %s: a parent that init has written expected; `edgecache init --role parent %[1]s` writes it", site)
		case o.isMember(dir, address):
			node, token = "", o.tokens[leafToken]
		default:
			continue
		}
		if first != "" && token != u.token {
			return u, fmt.Errorf("%s and %s take different tokens, and a leaf has one; name the members, or parents that one init has written together", first, nodeAt(address))
		}
		first, u.site, u.token = nodeAt(address), node, token
	}
	if u.addresses = addresses; first == "" {
		u.token = o.tokens[leafToken]
	}
	return u, nil
}

// expectCommonName prepares leaves for the addresses at which init has written no node. It returns
// what the operator must know about that.
func (o *operator) expectCommonName(dir string, u *uplink) (warnings []string) {
	unknown := slices.DeleteFunc(slices.Clone(u.addresses), func(address string) bool {
		token, _ := siteToken(dir, nodeAt(address)) // uplinkTo has reported the error
		return token != "" || o.isMember(dir, address)
	})
	if len(unknown) == 0 {
		return nil
	}
	var parents []string
	if u.site == "" {
		u.serverName = membersName
		for _, address := range o.join {
			parents = append(parents, nodeAt(address))
		}
		warnings = append(warnings, fmt.Sprintf("init has written no node at %s, and takes that for a load balancer of the members: the leaves get the members' token, %s. "+
			"For the leaves of a site, delete their folder, run `edgecache init --role parent HOST` first, and name that HOST with --parent, or behind a balancer with --site",
			strings.Join(unknown, " and "), filepath.Join(dir, OperatorFolder, leafToken)))
	} else {
		parents = parentsOfSite(dir, u.site)
		u.serverName = siteName(parents)
	}
	for _, node := range parents {
		cert, err := certs.ReadLeaf(filepath.Join(dir, node, CertFile))
		if err != nil { // the operator has not kept this folder
			continue
		}
		i := slices.IndexFunc(cert.DNSNames, isCommonName)
		if i < 0 {
			return append(warnings, fmt.Sprintf("the certificate of %s lacks the name %s, which the leaves expect; run `edgecache init --renew`, and copy the certificates to their hosts", node, u.serverName))
		}
		u.serverName = cert.DNSNames[i]
	}
	return warnings
}
