// Package fuel rewrites a WebAssembly module so that it counts the work that it
// does, and traps or asks its host for more when its fuel is used up. So the host
// can pause or end any call. wazero itself can stop a call only with a goroutine for each call,
// and cannot stop recursion without loops at all.
//
// The counter is an additional global of type i32, exported under [Export]. A
// charge subtracts from the counter. A check traps if the counter is below
// zero.
//
// A function is charged in one of two ways:
//
//   - By regions, if no br_table is inside a loop. A region is the function or a
//     loop, without the loops inside it. The start of the function, and the header
//     of each loop, charge the whole region at once, and check. Only loop headers
//     can be jumped back to, so all code that runs has been charged before, each
//     time. Such code is small and as fast as the original, but pays some per cent
//     too much, because not every branch of a region runs.
//   - By basic blocks otherwise. Each block is charged at its start. The counter is
//     checked at the start of the function, in loop headers, and after each call.
//
// Instructions that move memory or tables are charged by the length that they
// move, and checked, just before they run. So is memory.grow, at a fixed price.
//
// A guest can use a little more fuel than it has, but less than two function
// bodies cost. To see this, consider the charges after the last check that
// passed. A charge for a region or a length is followed by a check at once, so
// it can only be the last of them. The charges before it are for basic blocks
// of one function that was called once: a call leads to the start of another
// function, which checks. A return leads to a caller that checks at once or, if
// it is charged by regions, has paid for everything already. Each of these
// blocks is charged only once, since nothing leads back to it without a loop
// header, which checks.
//
// This bound is below 1<<26 for the largest function, and 1<<30 more for a
// length. So the counter cannot wrap around.
//
// One unit of fuel is about one simple instruction. [Rewrite] says which
// modules it accepts. The costs of instructions are in opcodes.go.
//
// The method is known as metering by injection (ewasm/design#182). Chapter 5 of
// the WebAssembly Core Specification 2.0 defines the binary form of a module.
package fuel
