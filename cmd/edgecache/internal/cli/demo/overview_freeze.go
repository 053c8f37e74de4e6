package demo

import (
	"context"
	"strings"
)

// freeze freezes the present, because the history of so young a node has no full minute yet.
func (t *tour) freeze(ctx context.Context) error {
	if err := t.edgecache(ctx, "freeze"); err != nil {
		return err
	}
	t.say("now the registry calls all instances of %s dead; afterwards, `freeze --at 10m` would do", tourService)
	if err := t.setWrong(ctx, true); err != nil {
		return err
	}
	a, err := t.addresses(ctx, fleetZones[0], "Cache-Status")
	if err == nil {
		err = expect(a.has("frozen"), a, "a frozen answer")
	}
	if err == nil {
		err = t.setWrong(ctx, false)
	}
	if err != nil {
		return err
	}
	return t.edgecache(ctx, "unfreeze")
}

// setWrong returns once the first node has heard that from the registry.
func (t *tour) setWrong(ctx context.Context, isWrong bool) error {
	t.wrong.Store(isWrong)
	return t.poll(ctx, func() (bool, error) {
		a, err := t.get(ctx, tourPath+"?health=any&max_age=0s")
		return a.status == 200 && strings.Contains(a.body, "passing") != isWrong, err
	})
}
