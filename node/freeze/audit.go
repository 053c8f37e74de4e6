package freeze

import (
	"fmt"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/http/audit"
	"github.com/edgecache/edgecache/registry"
)

// Each node logs and audits when its own answers begin or cease to be frozen, whatever the cause.

const (
	auditStart = "freeze-start"
	auditEnd   = "freeze-end"

	mostAudited = 100 // selectors in one line
)

// noteFreeze tells that a freeze has begun or ended.
func (k *Keeper) noteFreeze(f *registry.Freeze, hasBegun bool) {
	what, message, detail := auditEnd, "freeze: services are no longer frozen", "a command or a hard invalidation has ended it"
	if hasBegun {
		what, message = auditStart, "freeze: services are frozen"
		detail = fmt.Sprintf("as of %s until %s, by %s", f.At.Format(time.RFC3339), f.Until.Format(time.RFC3339), f.By)
	} else if !f.Until.After(time.Now()) {
		detail = "its time was over at " + f.Until.Format(time.RFC3339)
	}
	k.Logger.Warn(message, "scope", f.FreezeScope.String(), "id", f.ID, "detail", detail)
	k.Audit.Add(audit.Entry{What: what, Via: "node", ID: strconv.FormatUint(f.ID, 10), Selectors: audit.Selectors([]registry.Selector{f.Selector()}), Detail: detail})
}

// noteThawed tells that some selectors have taken names out of freezes.
func (k *Keeper) noteThawed(selectors []registry.Selector) {
	if len(selectors) > 0 {
		shown := audit.Selectors(selectors[:min(len(selectors), mostAudited)])
		k.Logger.Warn("freeze: some names are no longer frozen", "selectors", len(selectors), "first", shown[0])
		k.Audit.Add(audit.Entry{What: auditEnd, Via: "node", Selectors: shown, Detail: "unfreeze or a hard invalidation has taken these names out"})
	}
}

// noteLost tells that the disk has lost a freeze. The selector is empty if nobody knows which.
func (k *Keeper) noteLost(of registry.Selector, err error) {
	k.Logger.Error("freeze: the disk has lost a freeze, so it ends here unless another node has it", "registry", of.Key.Registry, "err", err)
	k.Audit.Add(audit.Entry{What: auditEnd, Via: "node", Selectors: audit.Selectors([]registry.Selector{of}), Detail: "the disk has lost it: " + err.Error()})
}
