// Package lowprio runs long work at a low priority, so that lookups do not wait
// behind it. Go has no priorities, and a lookup has two schedulers to pass:
//
//   - The kernel lets a running thread use up its time slice, about three
//     milliseconds. Since Linux 6.12, a thread that wakes up preempts one with a
//     longer slice. So [Begin] gives the thread of the work a long slice.
//   - Go's scheduler polls the network only if it has nothing to run, or after
//     ten milliseconds. runtime.Gosched leaves the caller runnable, and so does
//     not help. [ForEach] waits for a pipe instead, which the scheduler polls
//     together with the sockets. So does a [Pacer].
//
// The work gets as much processor time as before. On other systems than Linux,
// Begin does nothing, and the others call runtime.Gosched.
package lowprio
