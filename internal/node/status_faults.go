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

// byID returns the first fault of each kind and subject.
func byID(faults []fault.Fault) map[faultID]fault.Fault {
	found := make(map[faultID]fault.Fault, len(faults))
	for _, f := range slices.Backward(faults) {
		found[faultID{kind: f.Kind, subject: strings.ToValidUTF8(f.Subject, "?")}] = f
	}
	return found
}

// followFaults logs when each fault begins and ends, until the node closes.
func (n *Node) followFaults() {
	var logged map[faultID]fault.Fault
	n.repeat(logFaultsEvery, func(context.Context) {
		_, faults := n.ready()
		present := byID(faults)
		logChanges(n.log, logged, present)
		logged = present
	})
}

// logChanges uses the level info, because the parts warn of their errors as they meet them.
func logChanges(log *slog.Logger, before, now map[faultID]fault.Fault) {
	for id, f := range now {
		if was, known := before[id]; !known || was.Cause != f.Cause {
			log.Info("fault began", "kind", string(f.Kind), "subject", f.Subject, "cause", string(f.Cause), "text", fault.What(f), "remedy", f.Remedy)
		}
	}
	for id, f := range before {
		if _, lasts := now[id]; !lasts {
			log.Info("fault ended", "kind", string(f.Kind), "subject", f.Subject)
		}
	}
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
