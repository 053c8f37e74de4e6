package node

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/base/durable"
	"github.com/edgecache/edgecache/node/config"
)

// A port whose last token was revoked looks in the configuration like one that never had
// any. So a file in the data directory says that the port has demanded tokens.
const (
	httpGuardedFile  = "http.guarded"
	adminGuardedFile = "admin.guarded"
)

// portsAtStart returns the options of both ports, which stay closed if they were before the restart.
func portsAtStart(cfg *config.Config) (httpd.Options, httpd.AdminOptions) {
	data, admin := cfg.HTTP, cfg.Admin
	for file, without := range map[string]*string{httpGuardedFile: &data.WithoutTokens, adminGuardedFile: &admin.WithoutTokens} {
		if _, err := os.Stat(cfg.InDataDir(file)); err == nil && *without == "" {
			*without = httpd.PortClosed
		}
	}
	return data, admin
}

// noteGuardedPorts keeps for the next start which ports demand tokens.
func (n *Node) noteGuardedPorts(cfg *config.Config) {
	if cfg.Node.DataDir == "" {
		return
	}
	err := errors.Join(
		noteGuarded(cfg.InDataDir(httpGuardedFile), cfg.HTTP.Guarded(), cfg.HTTP.WithoutTokens),
		noteGuarded(cfg.InDataDir(adminGuardedFile), cfg.Admin.Guarded(), cfg.Admin.WithoutTokens))
	if err != nil {
		n.log.Warn("a restart may forget which ports demand tokens: set http.without_tokens and admin.without_tokens", "err", err)
	}
}

func noteGuarded(path string, guarded bool, without string) error {
	_, err := os.Stat(path)
	switch {
	case err == nil && without == httpd.PortOpen:
		return os.Remove(path)
	case errors.Is(err, fs.ErrNotExist) && guarded && without != httpd.PortOpen:
		return durable.WriteFile(path, nil)
	}
	return nil
}

// withdrawAccess takes away the tokens and roles that a file has lost, although that file does not take effect.
// Otherwise a plugin that fails would keep a removed token valid. It returns the keys that it has changed.
// The caller holds n.reloading.
func (n *Node) withdrawAccess(text []byte) (keys []string) {
	rest, keys := n.source.Withdraw(n.config, text)
	if keys == nil {
		return nil
	}
	if err := n.server.SetTokens(rest.HTTP, rest.Admin); err != nil {
		n.log.Error("a token that the file has lost may still be valid", "err", err)
		return nil
	}
	n.config = rest
	n.rotations.Configure(configuredTokens(rest))
	n.reloadFleet(rest)
	n.log.Warn("the file does not take effect, but the access that it takes away has ended", "keys", strings.Join(keys, ", "))
	return keys
}

// tokenSaver returns [httpd.Deps.SaveToken]. A node whose data directory takes no file uses a temporary one,
// because its operator needs the commands most then.
func tokenSaver(dataDir string) func(name, secret string) (string, func(), error) {
	return func(name, secret string) (string, func(), error) {
		path, err := filepath.Abs(filepath.Join(dataDir, name))
		if dataDir != "" && err == nil && os.WriteFile(path, []byte(secret+"\n"), 0o600) == nil {
			return path, func() { _ = os.Remove(path) }, nil // a token that is left behind opens nothing
		}
		dir, err := os.MkdirTemp("", "edgecache-")
		if err != nil {
			return "", nil, err
		}
		path = filepath.Join(dir, name)
		return path, func() { _ = os.RemoveAll(dir) }, os.WriteFile(path, []byte(secret+"\n"), 0o600)
	}
}
