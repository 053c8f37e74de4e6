package gossip

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/transport"
)

const (
	startWithin  = 10 * time.Second // so long a node that starts may be unsynced without a warning
	briefLoss    = time.Second / 2  // a shorter one is only counted: most joins cause one
	lossesLogged = 3                // in lossWindow
	lossWindow   = time.Minute
	mostNamed    = 5 // members in one line of the log
)

func (d *driver) noteSynced(until protocol.Time) {
	d.notePredecessors() // first, or a probe could pass in between
	d.synced.Store(int64(until))
	d.standingMoved = true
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
		because, _ := d.explain()
		args := []any{"synced", false, "because", because, "clients_get", d.opts.Unsynced.ClientsGet("registry")}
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

// explain is whyUnsynced for this node, with a command that reaches it.
func (d *driver) explain() (because, remedy string) {
	if old := d.outdated.recent(); len(old) > 0 {
		return old[0].String(), "On every member, " + outdatedRemedy + "."
	}
	if text := d.expecting(); text != "" {
		because, _, _ = strings.Cut(text, ": ")
		if d.unreached.failsWith(transport.ErrKeys) {
			return because, keyRemedy
		}
		return because, "Start the other nodes, with a common node in `gossip.join`. If they run, `edgecache doctor` checks their addresses and the key. If there are no more, set `gossip.expect` on each node to the number that run, and restart it."
	}
	because, remedy = whyUnsynced(d.core.View())
	if fault := d.certificateFault(); fault != "" {
		return because + "; " + fault, d.certificateRemedy()
	}
	remedy = strings.Replace(remedy, forgetFailed, d.forgetCommand(), 1)
	if d.unreached.failsWith(transport.ErrKeys) && !d.members.expelled(d.self()) { // the other node may be an expelled one
		return keyFault + "; " + because, keyRemedy + " If that node is no member: " + remedy
	}
	return because, remedy
}

// whyUnsynced explains why a node that sees these members is not synced, and
// what to do about it.
func whyUnsynced(views []protocol.MemberView) (because, remedy string) {
	var self protocol.Member
	var silent []string
	members, entering := 0, 0
	for _, v := range views {
		if v.Self {
			self = v.Member
		}
		if v.Out {
			continue
		}
		if members++; !v.Self && !v.Heard {
			silent = append(silent, v.Name)
		} else if !v.In {
			entering++
		}
	}
	answering := members - len(silent)
	slices.Sort(silent)
	silent = someOf(silent)
	switch {
	case self.Expelled:
		return "it was expelled", "Stop it, remove its `node.data_dir`, give it the key that the members use now, and start it."
	case self.Out && len(silent) > 0 && answering <= members/2:
		return "it has left the cluster, and no majority lets it in again; no answer from " + strings.Join(silent, ", "),
			"Start these members. If they are gone for good, run `edgecache forget --failed`."
	case self.Out && members == 0:
		return "it has left the cluster, and no member remains",
			"The nodes that run begin the cluster again within `node.ready_after`. If they do not, ask each for its status."
	case self.Out:
		return "it has left the cluster, or was forgotten", "Restart it, so that it joins again."
	case self.ID == 0 && len(silent) > 0 && answering <= members/2:
		return "it is new, and no majority lets it in; no answer from " + strings.Join(silent, ", "),
			"Start these members. If they are gone for good, run `edgecache forget --failed`."
	case len(silent) > 0 && answering <= members/2:
		return fmt.Sprintf("it reaches %d of %d members, itself included, which is no majority; no answer from %s",
				answering, members, strings.Join(silent, ", ")),
			"Start these members, or repair the network to them. If they are gone for good, and not only cut off, run `edgecache forget --failed`."
	case len(silent) > 0 && self.In && !mayAgree(views):
		return fmt.Sprintf("%d new nodes cannot enter without a majority of the old members; no answer from %s", entering, strings.Join(silent, ", ")),
			"Start these members with their old disks. If those are gone for good, run `edgecache forget --failed`."
	case !self.In:
		return "no cluster has let it in yet", "Start the nodes of `gossip.join`. If they run, `edgecache doctor` checks their addresses and the key."
	}
	return "it does not have all invalidations of a majority of the members yet",
		"This usually ends within seconds. If it lasts, `edgecache members` shows which member is behind."
}
