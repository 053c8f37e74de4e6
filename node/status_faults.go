package node

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/fault"
)

const logFaultsEvery = 5 * time.Second

// A faultID stays the same while a fault lasts, whereas its text may count the seconds.
type faultID struct {
	kind    fault.Kind
	subject string
}

// byID groups faults by kind and subject. A registry has one for each address that fails.
func byID(faults []fault.Fault) map[faultID][]fault.Fault {
	found := make(map[faultID][]fault.Fault, len(faults))
	for _, f := range faults {
		id := faultID{kind: f.Kind, subject: strings.ToValidUTF8(f.Subject, "?")}
		found[id] = append(found[id], f)
	}
	return found
}

// followFaults logs when each fault begins and ends, until the node closes.
func (n *Node) followFaults() {
	var logged map[faultID][]fault.Fault
	n.repeat(logFaultsEvery, func(context.Context) {
		_, faults := n.ready()
		present := byID(faults)
		logChanges(n.log, logged, present)
		logged = present
	})
}

// logChanges uses the level info, because the parts warn of their errors as they meet them.
func logChanges(log *slog.Logger, before, now map[faultID][]fault.Fault) {
	for id, faults := range now {
		for _, f := range newFaults(before[id], faults) {
			log.Info("fault began", "kind", string(f.Kind), "subject", f.Subject, "cause", string(f.Cause), "text", fault.What(f), "remedy", f.Remedy)
		}
	}
	for id, faults := range before {
		if _, lasts := now[id]; !lasts {
			log.Info("fault ended", "kind", string(id.kind), "subject", faults[0].Subject)
		}
	}
}

// newFaults compares faults of one kind and subject. A text may change while its fault lasts,
// so a new text counts only if more faults have its cause than before.
func newFaults(before, now []fault.Fault) (began []fault.Fault) {
	added := map[fault.Cause]int{}
	for _, f := range now {
		added[f.Cause]++
	}
	for _, f := range before {
		added[f.Cause]--
	}
	for _, f := range now {
		known := slices.ContainsFunc(before, func(was fault.Fault) bool { return was.Cause == f.Cause && was.Text == f.Text })
		if added[f.Cause] > 0 && !known {
			began = append(began, f)
		}
	}
	return began
}

// repeat calls f after each interval, until the node closes.
func (n *Node) repeat(interval time.Duration, f func(context.Context)) {
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for retry.Sleep(ctx, interval) == nil {
			f(ctx)
		}
	})
	n.onClose(func() { stop(); running.Wait() })
}
