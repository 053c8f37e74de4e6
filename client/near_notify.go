package client

// Notify makes the cache call changed whenever a node reports that a name may
// have changed, also if the cache does not hold that name. The name is "" if any
// name may have changed. After the call, Get no longer returns the old value as
// fresh. changed must return at once, and must not use the cache. It replaces the
// function of an earlier call.
func (n *Near[T]) Notify(changed func(name string)) {
	n.near.mu.Lock()
	defer n.near.mu.Unlock()
	n.near.notify = changed
}

// Refresh makes a node ask the registry for a name, whatever it holds. Then the cache
// acts as if the node had reported a change, and closes done. If that fails, the old
// value stays. Nobody has to wait for done.
func (n *Near[T]) Refresh(name string) (done <-chan struct{}) { return n.near.refresh(name) }

// refresh is no fetch, so that a Get neither waits for the registry nor shares its failure.
func (n *near) refresh(name string) <-chan struct{} {
	done := make(chan struct{})
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		close(done)
		return done
	}
	node := n.node
	n.wg.Go(func() {
		defer close(done)
		if _, _, err := n.request(n.ctx, []string{name}, node, true); err == nil {
			n.mu.Lock()
			defer n.mu.Unlock()
			n.noteLocked(&notice{Name: name})
			n.notifyLocked(name)
		}
	})
	return done
}

func (n *near) notifyLocked(name string) {
	if n.notify != nil {
		n.notify(name)
	}
}
