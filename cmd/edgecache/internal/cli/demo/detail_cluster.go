package demo

import (
	"context"
	"fmt"
	"strings"
)

// everywhere shows an invalidation that all nodes confirm.
func (t *tour) everywhere(ctx context.Context) error {
	if err := t.edgecache(ctx, "members"); err != nil {
		return err
	}
	return t.edgecache(ctx, "invalidate", invalidatedService, "--wait", "all")
}

// cut shows what a node does when it is cut off from the others, and when it is
// back.
func (t *tour) cut(ctx context.Context) error {
	last := t.nodes[len(t.nodes)-1]
	base := dataURL(last)
	last.Isolate(true)
	defer last.Isolate(false)
	t.say("%s hears nobody any more", last.Status().Node)
	err := t.poll(ctx, func() (bool, error) { return !last.Status().Synced, nil })
	if err != nil {
		return err
	}
	a, err := t.curlAt(ctx, base, tourPath)
	if err != nil {
		return err
	}
	if err := expect(a.status == 200 && a.has("unsynced") && strings.Contains(a.body, `"stale":true`), a, "a stale answer that says unsynced"); err != nil {
		return err
	}
	t.say("an invalidation meanwhile: a majority has it at once, and %s cannot be synced without it", last.Status().Node)
	if err := t.edgecache(ctx, "invalidate", tourService, "--wait", "all", "--timeout", "8s"); err != nil {
		return err
	}
	last.Isolate(false)
	err = t.poll(ctx, func() (bool, error) { return last.Status().Synced, nil })
	if err != nil {
		return err
	}
	t.say("back, and with all it missed:")
	a, err = t.curlAt(ctx, base, tourPath)
	if err != nil {
		return err
	}
	if a.has("unsynced") {
		return fmt.Errorf("an answer without unsynced expected, it was %q", a.cacheStatus())
	}
	return nil
}
