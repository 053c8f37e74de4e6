package gossip

import (
	"fmt"
	"strings"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

const (
	startWithin  = 10 * time.Second // so long a node that starts may be unsynced without a warning
	briefLoss    = time.Second / 2  // a shorter one is only counted: most joins cause one
	lossesLogged = 3                // in lossWindow
	lossWindow   = time.Minute
	mostNamed    = 5 // members in one line of the log
)

func (d *driver) noteSynced(until protocol.Time) {
	d.synced.Store(int64(until))
	d.logSynced()
}

// logSynced logs that the node is no longer synced, or is synced again. The
// driver also calls it regularly, because synced expires without an event.
func (d *driver) logSynced() {
	l, synced := &d.syncedLog, d.Synced()
	up := time.Since(d.start)
	lasted := up - l.lostAt
	switch log, unlogged := l.note(up, synced); {
	case !log:
	case synced:
		d.log.Info("gossip: synced", "synced", true, "after", lasted.Round(time.Millisecond))
	default:
		args := []any{"synced", false, "because", whyUnsynced(d.core.View()), "clients_get", clientsGet(d.opts.Unsynced)}
		if unlogged > 0 {
			args = append(args, "losses_not_logged", unlogged)
		}
		d.log.Warn("gossip: this node is unsynced", args...)
	}
}

// A syncedLog decides which changes of synced are logged, so that a node whose
// network flaps does not fill its log. Its times count from the node's start.
type syncedLog struct {
	synced   bool          // when note was last called
	lostAt   time.Duration // when synced last became false
	told     bool          // the log has said anything
	toldLost bool          // the log last said that the node is unsynced
	window   time.Duration // when the present lossWindow began
	logged   int           // losses in that window
	losses   int           // since the last one that was logged
}

// note reports whether to log the state. For a loss, unlogged is the number of
// earlier losses that were left out. A loss that was held back is logged later
// if it lasts.
func (l *syncedLog) note(now time.Duration, synced bool) (log bool, unlogged int) {
	if l.synced && !synced {
		l.lostAt = now
		l.losses++
	}
	if l.synced = synced; synced {
		log = l.toldLost || !l.told
		l.told, l.toldLost = true, false
		return log, 0
	}
	if now-l.window >= lossWindow {
		l.window, l.logged = now, 0
	}
	if l.toldLost || now-l.lostAt < briefLoss || !l.told && now < startWithin || l.logged == lossesLogged {
		return false, 0
	}
	unlogged = max(l.losses-1, 0)
	l.told, l.toldLost, l.losses = true, true, 0
	l.logged++
	return true, unlogged
}

// whyUnsynced explains why a node that sees these members is not synced.
func whyUnsynced(views []protocol.MemberView) string {
	var self protocol.Member
	var silent []string
	members := 0
	for _, v := range views {
		if v.Self {
			self = v.Member
		}
		if v.Out {
			continue
		}
		if members++; !v.Self && !v.Heard {
			silent = append(silent, v.Name)
		}
	}
	answering := members - len(silent)
	if len(silent) > mostNamed {
		silent = append(silent[:mostNamed], "others")
	}
	switch {
	case self.Expelled:
		return "it was expelled"
	case self.Out:
		return "it has left the cluster, or was forgotten"
	case len(silent) > 0 && answering <= members/2:
		return fmt.Sprintf("it reaches %d of %d members, itself included, which is no majority; no answer from %s",
			answering, members, strings.Join(silent, ", "))
	case !self.In:
		return "no cluster has let it in yet"
	}
	return "it does not have all invalidations of a majority of the members yet"
}

// clientsGet says how an unsynced node answers lookups.
func clientsGet(u registry.Unsynced) string {
	switch u {
	case registry.UnsyncedRefuse:
		return "status 503 for every lookup"
	case registry.UnsyncedRevalidate:
		return "the registry's answer to every lookup, or a stale one if the registry fails"
	}
	return "answers that are all marked as stale"
}
