package freeze

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/node/history"
	"github.com/edgecache/edgecache/registry"
)

// Collapses returns those that this member's history has, and that no freeze of a whole registry hides.
func (k *Keeper) Collapses() (list []history.Collapse) {
	if k.History == nil {
		return nil
	}
	freezes := k.inForce()
	for _, name := range k.cache.ServiceRegistries() {
		c, ok := k.History.Collapse(name)
		hides := func(f registry.Freeze) bool {
			return f.FreezeScope == registry.FreezeScope{Registry: name} && 2*f.Healthy > c.Before
		}
		if ok && !slices.ContainsFunc(freezes, hides) {
			list = append(list, c)
		}
	}
	return list
}

// ForceFor returns " --force" if the command that undoes a collapse needs that, or soon will.
func (k *Keeper) ForceFor(c history.Collapse) string {
	return k.force(c.Registry, c.At, registry.DefaultFreeze/2)
}

// force returns " --force" if stale_if_error leaves less than so much time to a record.
func (k *Keeper) force(registryName string, confirmed time.Time, needed time.Duration) string {
	if bound, err := k.cache.ServiceBound(registryName); err == nil && time.Since(confirmed)+needed > bound {
		return " --force"
	}
	return ""
}

// command returns what undoes a collapse.
func (k *Keeper) command(c history.Collapse) string {
	return "edgecache freeze --registry " + c.Registry + " --at " + c.At.Format(MinuteLayout) + k.ForceFor(c)
}

// remainder says how many healthy instances a collapse has left, and how the member knows.
func remainder(c history.Collapse) string {
	if c.IsEstimate {
		return fmt.Sprintf("estimates from a sample that about %d are left", c.Now)
	}
	return fmt.Sprintf("counts %d now", c.Now)
}

// warnBefore is how long before its end a freeze calls for attention.
const warnBefore = 10 * time.Minute

// Faults returns the collapses and the freezes.
func (k *Keeper) Faults() (faults []fault.Fault) {
	for _, c := range k.Collapses() {
		what := fmt.Sprintf("registry %s has lost over half of its healthy instances: this member knew of %d at %s, and %s",
			c.Registry, c.Before, c.At.Format("15:04 MST"), remainder(c))
		faults = append(faults, fault.WithRemedy(fault.RegistryCollapsed, c.Registry, what, "if they still run, serve them again with `"+k.command(c)+"`"))
	}
	excess := k.excess()
	for _, f := range k.inForce() {
		kind, remedy := fault.Frozen, "when `edgecache history --registry "+f.Registry+"` shows that the registry is right, run `edgecache unfreeze"+flagsOf(f.FreezeScope)
		if time.Until(f.Until) < warnBefore {
			kind, remedy = fault.FreezeEnds, "if the registry is still wrong, run `edgecache freeze"+flagsOf(f.FreezeScope)+" --extend"
			remedy += k.force(f.Registry, f.Oldest, warnBefore+registry.DefaultFreeze)
		}
		if remedy += "`"; k.History == nil {
			remedy = "a member can end or extend that"
		}
		what := fmt.Sprintf("a freeze serves %s as of %s until %s", f.FreezeScope, f.At.UTC().Format(time.RFC3339), f.Until.UTC().Format(time.RFC3339))
		faults = append(faults, fault.WithRemedy(kind, f.Registry, what+excess, remedy))
	}
	return faults
}

func flagsOf(s registry.FreezeScope) string {
	switch flags := " --registry " + s.Registry; {
	case s.Prefix != "":
		return flags + " --prefix " + config.QuoteForShell(s.Prefix)
	case s.Service != "":
		return flags + " " + config.QuoteForShell(s.Service)
	default:
		return flags
	}
}

// byCollapse is the author of the freezes that a member makes by itself.
func (k *Keeper) byCollapse() string { return automaticBy + k.Node }

// AnswerCollapses freezes each registry that has collapsed since the last command for it, and ends
// such a freeze of this member once nine tenths of the instances are back.
func (k *Keeper) AnswerCollapses(ctx context.Context, audit func(what string, r registry.FreezeRequest)) {
	if k.cache.MayLackInvalidations() || k.IsBehind() {
		return
	}
	run := func(what string, do func(context.Context, registry.FreezeRequest) (registry.FreezeReport, error), r registry.FreezeRequest) {
		r.By, r.Wait = k.byCollapse(), registry.LevelLocal
		if _, err := do(ctx, r); err != nil {
			k.Logger.Warn("freeze: "+what+" for a collapse has failed", "registry", r.Registry, "err", err)
		} else {
			audit(what, r)
		}
	}
	for _, c := range k.Collapses() {
		scope := registry.FreezeScope{Registry: c.Registry}
		k.mu.Lock()
		last := k.book.lastFor(c.Registry)
		k.mu.Unlock()
		if timeOf(last).Before(c.At) {
			run("freeze", k.Freeze, registry.FreezeRequest{FreezeScope: scope, At: c.At})
		}
	}
	for _, f := range k.inForce() {
		_, goesOn := k.History.Collapse(f.Registry) // the freeze may have only the services that fit into memory
		if f.By == k.byCollapse() && !goesOn && 10*k.History.Healthy(f.Registry) >= 9*f.Healthy {
			run("unfreeze", k.Unfreeze, registry.FreezeRequest{FreezeScope: f.FreezeScope})
		}
	}
}
