package link

import (
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	maxGreeters = 512
	dawdles     = stepTimeout / 2
)

// greeters are the connections that have shown no token yet. One address may be that of a balancer
// or of a whole site, so it may take all places, but only while nobody else needs one.
type greeters struct {
	mu   sync.Mutex // protects the fields below
	list []greeter  // the oldest first
	at   map[netip.Addr]int
}

type greeter struct {
	conn  net.Conn
	from  netip.Addr
	since time.Time
}

// enter reports whether there is a place for a connection. It may close another one for that.
func (g *greeters) enter(conn net.Conn, from netip.Addr) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.list) >= maxGreeters {
		first := slices.MaxFunc(g.list, func(a, b greeter) int { return g.at[a.from] - g.at[b.from] })
		// If a crowd of leaves pushed each other out, none would get through.
		if g.at[first.from] <= g.at[from]+1 && time.Since(first.since) < dawdles {
			return false
		}
		first.conn.Close()
		g.leaveLocked(first.conn)
	}
	if g.at == nil {
		g.at = map[netip.Addr]int{}
	}
	g.list = append(g.list, greeter{conn, from, time.Now()})
	g.at[from]++
	return true
}

func (g *greeters) leave(conn net.Conn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.leaveLocked(conn)
}

func (g *greeters) leaveLocked(conn net.Conn) {
	i := slices.IndexFunc(g.list, func(other greeter) bool { return other.conn == conn })
	if i < 0 {
		return
	}
	from := g.list[i].from
	g.list = slices.Delete(g.list, i, i+1)
	if g.at[from]--; g.at[from] == 0 {
		delete(g.at, from)
	}
}
