package cache

// A nameQueue has names that wait to be fetched. One that another node owns goes
// to the back once. So nodes that load the same names each begin with their own,
// and then find the others at their owners, instead of all calling the registry.
type nameQueue struct{ waiting []queuedName }

type queuedName struct {
	name     string
	deferred bool
}

func (q *nameQueue) push(name string) { q.waiting = append(q.waiting, queuedName{name: name}) }

// pop returns the next name. foreign reports whether another node owns a name.
func (q *nameQueue) pop(foreign func(name string) bool) (name string, ok bool) {
	for len(q.waiting) > 0 {
		next := q.waiting[0]
		if q.waiting = q.waiting[1:]; next.deferred || !foreign(next.name) {
			return next.name, true
		}
		q.waiting = append(q.waiting, queuedName{next.name, true})
	}
	q.waiting = nil
	return "", false
}
