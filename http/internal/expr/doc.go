// Package expr is the language of the parameter filter, for every route that has
// one. The syntax and the syntax tree are those of go-bexpr, which Consul uses too.
//
// A filter is a program that a client wrote, so three limits hold for it:
//
//   - [Parse] refuses a long text, and reads each byte only a few times.
//   - Parse also refuses regular expressions that take long to compile, or compile
//     to too many steps.
//   - Whoever evaluates the tree counts the work on the request's [Meter], which
//     ends it when the time is over or the client has left.
//
// An [Expr] is a filter over the fields of [registry.Instance], and a [Cache] keeps
// those that were used lately. A protocol with other fields walks the tree itself.
package expr
