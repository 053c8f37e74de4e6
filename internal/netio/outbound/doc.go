// Package outbound has the rules by which a node reaches other servers, so that
// all types of registries and feeds follow the same ones.
//
//   - A [Secret] is a token or a password, given as text or as a file.
//   - [Redact] hides every secret that was read, in errors, logs and the status.
//     [WithoutEcho] hides the credentials of a request in its answer.
//     [IsSecretName] recognizes secrets in the data of plugins, and
//     recognize_key.go decides whether a text without a name may be a key.
//   - [Describe] puts the error of a source into plain words, and [Server.Remedy] says
//     what to do about it.
//   - [TLS] is the section `tls` of a registry or a feed.
//   - [Transport] makes HTTP connections, and may check each address first.
//     [Pool] bounds how often it repeats a request, and follows renewed certificates.
//     [ThirdParty] is the transport for URLs that the operator did not write.
//     [Inline] makes ordinary reads with less work, above all under an [Abortable].
//   - [Names] makes connections follow their host names, and keeps the last addresses while DNS fails.
//   - [Servers] chooses among the addresses of a source, and [OutcomeOf] says what became of a write.
//   - [Pace] and [Shared] put requests under the rate limiter and the counter of their registry.
//   - [Identity] is the digest of a registry's options.
//
// Package login, below this one, has the section `auth`.
package outbound
