package gossip

import (
	"cmp"
	"fmt"
	"log/slog"

	"github.com/edgecache/edgecache/gossip/internal/keyring"
	"github.com/edgecache/edgecache/gossip/transport"
)

// Check finds the mistakes that Open would find in valid options before it
// listens: files of keys and certificates that cannot be used. It does not join
// the cluster.
func (o Options) Check() error {
	peers, err := o.transport()
	if err != nil {
		return err
	}
	return peers.Close()
}

// transport returns one that is not open, with the keys and certificates of o.
func (o Options) transport() (*transport.Transport, error) {
	log := cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	keys, err := keyring.Peek(o.SecretFile, o.KeptKeys)
	if err != nil {
		return nil, fmt.Errorf("gossip.secret_file: %w", err)
	}
	peers, err := transport.New(transport.Options{
		Listen: o.PeerListen, Label: o.Label, Insecure: o.Insecure, Logger: log,
		TLS: transport.TLS(o.TLS), Keys: keys.Keys,
	})
	if err != nil {
		return nil, fmt.Errorf("gossip: %w", err)
	}
	return peers, nil
}
