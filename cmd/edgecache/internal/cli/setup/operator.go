package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

// These are names in the directory of a cluster.
const (
	OperatorFolder = "operator"
	SharedFolder   = "shared" // in OperatorFolder: what the configuration of every member has
	ConfigFile     = "edgecache.yaml"
	CAFile         = "ca.pem"
	CertFile       = "node.pem"
	KeyFile        = "node.key"
	ClientToken    = "client.token"

	caKeyFile        = "ca.key"
	membersCAFile    = "members-ca.pem"
	membersCAKeyFile = "members-ca.key"
	clusterKeyFile   = "cluster.key"
	adminToken       = "admin.token"
	leafToken        = "leaf.token"
	joinFile         = "join.txt"
	proxiesFile      = "proxies.txt" // only if the first members trust any
)

// An operator is the content of the operator's folder.
type operator struct {
	files         Files
	root, members *authority
	tokens        map[string]string // by file
	join          []string          // host:port of the members that later nodes dial
	proxies       []string          // http.trusted_proxies of later members
	joinChanged   bool              // the members have told of others than the file has
}

// newOperator makes the authorities and secrets of a new cluster.
func newOperator(founders []host, shared Files, proxies []string) (*operator, error) {
	var join []string
	for _, h := range founders {
		join = append(join, h.at(peerPort))
	}
	f := Files{joinFile: joinList(join)}
	for _, name := range []string{clusterKeyFile, adminToken, ClientToken, leafToken} {
		f[name] = []byte(NewSecret() + "\n")
	}
	if len(proxies) > 0 {
		f[proxiesFile] = []byte("# Later members get these as http.trusted_proxies.\n" + strings.Join(proxies, "\n") + "\n")
	}
	for name, content := range shared {
		f[filepath.Join(SharedFolder, name)] = content
	}
	var err error
	if f[CAFile], f[caKeyFile], err = newAuthority("edgecache", nil); err != nil {
		return nil, err
	}
	root, err := parseAuthority(f[CAFile], f[caKeyFile])
	if err != nil {
		return nil, err
	}
	if f[membersCAFile], f[membersCAKeyFile], err = newAuthority("edgecache members", root); err != nil {
		return nil, err
	}
	return parseOperator(f)
}

var errNoCluster = errors.New("no cluster")

// readOperator reads the operator's folder in the directory of a cluster. It
// returns errNoCluster if there is none.
func readOperator(dir string) (*operator, error) {
	folder := filepath.Join(dir, OperatorFolder)
	if _, err := os.Lstat(folder); errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w in %s: --dir names the directory in which `edgecache init HOST…` wrote the members", errNoCluster, dir)
	}
	f := Files{}
	for _, name := range []string{CAFile, caKeyFile, membersCAFile, membersCAKeyFile, clusterKeyFile, adminToken, ClientToken, leafToken, joinFile} {
		var err error
		if f[name], err = textfile.Read(filepath.Join(folder, name)); err != nil {
			return nil, fmt.Errorf("%w; restore the file from your backup", err)
		}
	}
	proxies, err := textfile.Read(filepath.Join(folder, proxiesFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	f[proxiesFile] = proxies
	o, err := parseOperator(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", folder, err)
	}
	return o, nil
}

func parseOperator(f Files) (o *operator, err error) {
	o = &operator{files: maps.Clone(f), tokens: map[string]string{}}
	if o.root, err = parseAuthority(f[CAFile], f[caKeyFile]); err != nil {
		return nil, fmt.Errorf("%s and %s: %w", CAFile, caKeyFile, err)
	}
	if o.members, err = parseAuthority(f[membersCAFile], f[membersCAKeyFile]); err != nil {
		return nil, fmt.Errorf("%s and %s: %w", membersCAFile, membersCAKeyFile, err)
	}
	for _, name := range []string{adminToken, ClientToken, leafToken} {
		if o.tokens[name], err = textfile.ParseSecret(f[name]); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	o.join, o.proxies = withoutComments(f[joinFile]), withoutComments(f[proxiesFile])
	if len(o.join) == 0 {
		return nil, fmt.Errorf("%s: host:port of some members expected, one on each line", joinFile)
	}
	return o, nil
}

// withoutComments returns the other lines of a text.
func withoutComments(text []byte) (lines []string) {
	for _, line := range textfile.Lines(text) {
		if !strings.HasPrefix(line.Text, "#") {
			lines = append(lines, line.Text)
		}
	}
	return lines
}

// A Cluster says how the operator reaches the members.
type Cluster struct {
	Members                         []string // the URLs of their admin ports
	AdminToken                      string
	AdminTokenFile, CAFile, KeyFile string
}

func (o *operator) cluster(dir string) (Cluster, error) {
	in := func(file string) string { return filepath.Join(dir, OperatorFolder, file) }
	c := Cluster{AdminToken: o.tokens[adminToken], AdminTokenFile: in(adminToken), CAFile: in(CAFile), KeyFile: in(clusterKeyFile)}
	for _, address := range o.join {
		name, digits, _ := net.SplitHostPort(address) // a wrong address has no digits
		port, err := strconv.Atoi(digits)
		if err != nil {
			return c, fmt.Errorf("%s: %q: host:port expected", in(joinFile), address)
		}
		c.Members = append(c.Members, "https://"+net.JoinHostPort(name, strconv.Itoa(port-peerPort+adminPort)))
	}
	return c, nil
}
