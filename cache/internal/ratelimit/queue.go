package ratelimit

import "net/netip"

// A queue is a fair queue of tickets. It consists of rounds, and each client has
// at most one ticket in a round. The zero value is an empty queue.
type queue struct {
	rounds  []round            // the first one is being served
	first   int                // the number of the first round
	newest  map[netip.Addr]int // the number of the newest round in which a client has a slot
	waiting int                // how many tickets wait in all rounds
}

// A round has the slots of its clients, in the order in which the clients came.
type round struct {
	slots   []slot
	served  int // how many slots have been served
	waiting int // how many tickets wait in this round
}

// A slot is one client's place in a round. Once its ticket was served or
// cancelled, ticket is nil. The slot itself stays until the round ends, so that
// the client gets no second call in this round.
type slot struct {
	client netip.Addr
	ticket *Ticket
}

// nextRound returns the number of the round that a client's next ticket would
// join.
func (q *queue) nextRound(client netip.Addr) int {
	if newest, ok := q.newest[client]; ok {
		return newest + 1
	}
	return q.first
}

func (q *queue) add(t *Ticket) {
	number := q.nextRound(t.client)
	for number-q.first >= len(q.rounds) {
		q.rounds = append(q.rounds, round{})
	}
	r := &q.rounds[number-q.first]
	t.queue, t.round, t.slot = q, number, len(r.slots)
	r.slots = append(r.slots, slot{t.client, t})
	r.waiting++
	q.waiting++
	if q.newest == nil {
		q.newest = map[netip.Addr]int{}
	}
	q.newest[t.client] = number
}

// remove takes out a ticket that waits in q.
func (q *queue) remove(t *Ticket) {
	r := &q.rounds[t.round-q.first]
	r.slots[t.slot].ticket = nil
	r.waiting--
	q.waiting--
	t.queue = nil
	if q.waiting == 0 {
		*q = queue{}
	}
}

// pop removes the next ticket and returns it. There must be one.
func (q *queue) pop() *Ticket {
	for {
		r := &q.rounds[0]
		for r.served < len(r.slots) {
			t := r.slots[r.served].ticket
			r.served++
			if t != nil {
				q.remove(t)
				return t
			}
		}
		for _, s := range r.slots {
			if q.newest[s.client] == q.first {
				delete(q.newest, s.client)
			}
		}
		q.rounds[0] = round{}
		q.rounds = q.rounds[1:]
		q.first++
	}
}

// waitingUpTo returns how many tickets wait up to the end of a round. Most rounds
// that callers ask about are among the first or the last, so it counts from the
// nearer end.
func (q *queue) waitingUpTo(number int) int {
	last := number - q.first
	if last >= len(q.rounds) {
		return q.waiting
	}
	n := 0
	if last < len(q.rounds)/2 {
		for i := range last + 1 {
			n += q.rounds[i].waiting
		}
		return n
	}
	for i := last + 1; i < len(q.rounds); i++ {
		n += q.rounds[i].waiting
	}
	return q.waiting - n
}
