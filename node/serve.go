package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/node/config"
)

// Serve runs a node with the configuration of o.Source until ctx ends, or the
// node leaves its cluster. Then it drains and closes the node. Each signal on
// hangups reloads the configuration.
func Serve(ctx context.Context, o Options, hangups <-chan os.Signal) error {
	text, cfg, warnings, err := load(o.Source)
	if err != nil {
		return err
	}
	log := slog.New(newLogHandler(cmp.Or(o.Log, io.Discard), cfg.Log))
	for _, w := range warnings {
		log.Warn(w)
	}
	if cfg.UsesServicesFile() {
		log.Info(provideServices(config.ServicesFile))
		if file := o.Source.Overlooked(); file != "" {
			log.Warn("there is a file " + file + ", which is not in use; to use it, give --config " + file)
		}
	}
	o.pause = func(d time.Duration) error { return retry.Sleep(ctx, d) }
	n, err := New(cfg, o)
	if err != nil {
		return err
	}
	n.reloads.edits.applied.Store(&text)
	n.reloads.edits.config.Store(cfg)
	signalled := ctx
	ctx, n.leaving = context.WithCancel(ctx)
	defer n.leaving()
	if err := n.Open(); err != nil {
		return errors.Join(err, n.Close())
	}
	said := []any{"node", cfg.Node.Name, "version", n.version, "http", n.server.Addr(), "admin", n.server.AdminAddr(), "registries", len(cfg.Registries)}
	if n.nacos != nil {
		said = append(said, "nacos", n.nacos.Addr())
	}
	n.log.Info("serving", said...)
	n.tellSystemd(daemon.SdNotifyReady)
	defer n.reassureSystemd(cfg.HTTP.TLS.Cert != "")()
	n.follow(ctx, hangups)
	if signalled.Err() != nil { // otherwise systemd would limit the time of a hand-over
		n.tellSystemd(daemon.SdNotifyStopping)
	}
	err = errors.Join(n.drain(signalled), n.Close())
	if n.nacos != nil {
		n.nacos.AwaitHandover() // last, so that a supervisor which kills the process meanwhile harms nothing else
	}
	n.log.Info("stopped")
	return err
}

// drain makes the node report that it is not ready for http.drain, and then lets
// the requests under way end. A member that will leave hands its responses over meanwhile. That
// takes as long as it needs, unless signalled has ended.
func (n *Node) drain(signalled context.Context) error {
	n.draining.Store(true)
	n.announce(func(a *ownership.Announcement) { a.Draining, a.Returns = true, !n.left.Load() })
	if n.nacos != nil {
		n.nacos.Drain()
	}
	n.mirrors.drain()
	handingOver, giveUp := context.WithCancel(context.Background())
	defer giveUp()
	finishHandOver := sync.OnceValue(n.beginHandOver(handingOver))
	n.server.Linger(context.Background())
	defer context.AfterFunc(signalled, func() { time.AfterFunc(handOverTimeout, giveUp) })()
	n.mirrors.finish()
	n.mirrors.close()
	if n.left.Load() { // the command follows the hand-over on the admin port
		_ = finishHandOver()
	}
	err := errors.Join(n.server.Close(), finishHandOver())
	n.leave()
	return err
}

// follow reloads the configuration after each SIGHUP, until ctx ends.
func (n *Node) follow(ctx context.Context, hangups <-chan os.Signal) {
	for {
		select {
		case <-hangups:
			err := n.reload(ctx)
			n.audit.Add(hangup(err))
			if err != nil {
				n.log.Error("configuration not reloaded", "err", err)
				continue
			}
			n.log.Info("configuration reloaded")
		case <-ctx.Done():
			return
		}
	}
}

// explainListen adds advice to the error of a listener. The error must begin
// with the listener's key in the configuration.
func explainListen(err error) error {
	if err == nil {
		return nil
	}
	key, _, _ := strings.Cut(err.Error(), ":")
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%w; another process has it: set %s to a free one", err, key)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%w; this host does not have it: change %s", err, key)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w; give the program CAP_NET_BIND_SERVICE, as with `sudo setcap cap_net_bind_service=+ep PROGRAM`, or set %s to a port above 1023", err, key)
	}
	return err
}
