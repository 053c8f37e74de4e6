package doctor

import (
	"fmt"
	"os"

	"github.com/edgecache/edgecache/internal/base/sysmem"
)

// Limits are what a node's configuration lets it use.
type Limits struct {
	Connections int    // http.limits.connections; 0: unlimited
	Memory      uint64 // cache.memory, in bytes
	Node        Holder // the running node, whose own limits count; zero: it does not run
}

const (
	ownFiles    = 1024    // that a node opens beside its clients' connections: its store, registries and peers
	ownMemory   = 2       // the process may take this many times cache.memory, because garbage is collected late
	leastBursts = 1 << 10 // connections that may wait to be accepted
)

// Look compares them with what the system allows.
func (l Limits) Look(n *Notes) {
	if files, known := openFiles(l.Node.PID); known {
		want := uint64(l.Connections + ownFiles)
		mend := fmt.Sprintf("allow %d: LimitNOFILE=%[1]d in the systemd unit, `ulimit -n %[1]d` in a shell; or lower http.limits.connections", want)
		switch {
		case files < ownFiles:
			n.Wrong(mend, "%s may open only %d files, and needs up to %d for itself", whose(l.Node), files, ownFiles)
		case files < want:
			n.Doubt(mend, "%s may open %d files, and http.limits.connections allows %d connections", whose(l.Node), files, l.Connections)
		default:
			n.Saw("%d open files", files)
		}
	}
	if m, known := sysmem.Limit(os.DirFS("/")); known {
		most, where := m.Bytes, m.Where
		if ownMemory*l.Memory > most {
			n.Wrong("lower cache.memory to less than half of that, or raise the limit", "cache.memory is %s, and %s has %s for the whole process", size(l.Memory), where, size(most))
		} else {
			n.Saw("%s memory in %s", size(most), where)
		}
	}
	if backlog := acceptQueue(); backlog > 0 && backlog < leastBursts && (l.Connections == 0 || l.Connections > leastBursts) {
		n.Doubt("sysctl -w net.core.somaxconn=4096, and restart the node", "only %d new connections may wait until they are accepted, so a burst of clients loses some", backlog)
	}
}

func whose(node Holder) string {
	if node.PID != 0 {
		return "the running node"
	}
	return "a process started from here"
}

func size(n uint64) string {
	if n < 1<<30 {
		return fmt.Sprintf("%d MiB", n>>20)
	}
	return fmt.Sprintf("%.1f GiB", float64(n)/(1<<30))
}
