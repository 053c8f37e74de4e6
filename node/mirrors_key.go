package node

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/edgecache/edgecache/internal/base/durable"
)

const (
	mirrorKeyFile = "mirror.key"
	mirrorKeySize = 32
)

// mirrorKey returns the key with which mirrors hash their clients' credentials into
// names. Under a new key the old entries are never found again, and do no harm. So a
// fault of the disk does not keep the node from starting.
func mirrorKey(dataDir string, log *slog.Logger) []byte {
	key := make([]byte, mirrorKeySize)
	rand.Read(key)
	if dataDir == "" {
		return key
	}
	path := filepath.Join(dataDir, mirrorKeyFile)
	kept, err := os.ReadFile(path)
	switch {
	case err == nil && len(kept) == mirrorKeySize:
		return kept
	case err == nil, errors.Is(err, fs.ErrNotExist):
		err = durable.WriteFile(path, key)
	}
	if err != nil {
		log.Warn("the entries of mirrors with credentials: separate will not survive a restart", "err", err)
	}
	return key
}
