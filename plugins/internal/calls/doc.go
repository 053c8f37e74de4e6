// Package calls runs the calls of adapters and handlers, which may wait for the network.
//
//   - A [Pool] has the instances of a program. If the module exports ec_resume, a few
//     instances serve many calls. Otherwise each call has one to itself.
//   - A [Call] stays with its [Instance], and locks that only for a step. One goroutine runs
//     all its steps and owns all its state. A [Task] does a part of the waiting elsewhere.
//   - A call that breaks an instance takes the state of the others with it. They end with
//     [ErrLost], and [Attempts] says where to make them again.
package calls
