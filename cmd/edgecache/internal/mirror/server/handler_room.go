package server

// usualInputs is how many fetches a kept result may have before it allocates.
const usualInputs = 4

// A room is the memory that a connection's buffers lend to a request with a handler, so that a kept result allocates nothing.
// What is in it is valid until [conn.answerByHandler] returns.
type room struct {
	asker  asker
	inners [usualInputs]inner
	used   int // of inners
	inputs [usualInputs]*input
	passed head // of a result that has the body of an input
}

func (r *room) nextInner() *inner {
	if r.used == len(r.inners) {
		return new(inner)
	}
	r.used++
	return &r.inners[r.used-1]
}

// empty lets idle buffers keep neither an old handler nor a body in memory.
func (r *room) empty() {
	for i := range r.used {
		r.inners[i] = inner{guest: r.inners[i].guest}
	}
	r.asker, r.used, r.inputs, r.passed = asker{}, 0, [usualInputs]*input{}, head{}
}
