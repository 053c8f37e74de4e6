// Package testkit has what the tests of several packages need.
//
//   - [Integration], [Costly] and [WithoutRace] decide in which tier a test runs.
//   - [Eventually] and [Until] wait for a condition.
//   - [NewAuthority] makes certificates.
//   - [Installed] finds a real server, [Ports] gives it ports, and [Start] runs it.
//     [StartConsul] does all three for Consul.
//   - [BuildNode] builds the program, a [Node] runs it, and a [Cluster] connects nodes.
//
// The package imports only the standard library, so every test may import it.
package testkit
