package node

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
)

// tellSystemd reports a state of the node. It does nothing unless systemd, or
// whoever started the process, has asked for that with NOTIFY_SOCKET.
func (n *Node) tellSystemd(state string) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		n.log.Warn("systemd cannot be told the state of the node", "state", state, "err", err)
	}
}

// reloadingState is what systemd wants to know when a reload begins.
func reloadingState() string {
	return daemon.SdNotifyReloading + "\n" + daemon.SdNotifyMonotonicUsec()
}

// reassureSystemd tells the watchdog of systemd that the node answers, until the
// function that it returns is called. While the node does not answer, it is
// silent, so systemd ends and restarts the process. secure says whether the data
// port has TLS.
func (n *Node) reassureSystemd(secure bool) (end func()) {
	limit, err := daemon.SdWatchdogEnabled(false)
	if err != nil {
		n.log.Warn("no watchdog", "err", err)
	}
	if limit <= 0 {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	var done sync.WaitGroup
	done.Go(func() {
		tick := time.NewTicker(limit / 3)
		defer tick.Stop()
		for ctx.Err() == nil {
			n.ready() // waits for the locks of all parts, so a deadlock silences the node too
			switch err := reacts(ctx, n.server.Addr(), secure, limit/3); {
			case err == nil:
				n.tellSystemd(daemon.SdNotifyWatchdog)
			case ctx.Err() == nil:
				n.log.Error("the node does not answer; systemd restarts it if this goes on", "err", err)
			}
			select {
			case <-tick.C:
			case <-ctx.Done():
			}
		}
	})
	return func() {
		cancel()
		done.Wait()
	}
}

// reacts returns an error if the server at an address does not react to a request
// in time. A refusal is a reaction, because a node that is busy, or wants to see
// a certificate, needs no restart.
func reacts(ctx context.Context, address string, secure bool, within time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer socket.Close()
	defer context.AfterFunc(ctx, func() { _ = socket.SetDeadline(time.Unix(1, 0)) })()
	conn := socket
	if secure {
		conn = tls.Client(socket, &tls.Config{InsecureSkipVerify: true}) // this process has the other end
	}
	_, err = io.WriteString(conn, "GET /healthz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
	if err == nil {
		_, err = io.Copy(io.Discard, conn)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	return nil
}
