// Package rollout changes the version of a managed plugin on all members of a cluster.
// Each node has a [Member]. The one that gets the request is the coordinator of that
// rollout, and makes these calls of all members that are there, itself included:
//
//  1. begin takes a hold on the plugin. A member grants one at a time, and the
//     coordinator needs a majority, so two rollouts of a plugin exclude each other.
//  2. stage makes the member fetch the version, verify and compile it, and try it.
//  3. switch makes one member after the other run the version.
//  4. renew, each second, keeps the hold, and asks whether answers are lost or failures have risen. If they have,
//     recheck asks whether the former version fails too, as in an outage of the registry.
//     The answer also says whether the member is compiling, which extends the other steps' time.
//  5. end gives the hold back. It carries the result, and the new wanted version if all went well.
//
// # The trial
//
// The host compares the versions, see package node/trial. The coordinator applies the rollout's limit of
// losses to what the members report. Staging also checks that the member could go back.
//
// # Going back
//
// A member that has switched goes on comparing its answers with those of the former version, and a
// loss that is certain undoes the rollout. While one is in doubt, no further member switches. See compare.go.
//
// A member repeats a filter's failed calls with the former version, and only those count that
// this version answers. It repeats some of an adapter's failed calls with both versions:
//
//   - If the former version fails too, the registry is down, and the failures so far do not count.
//   - If only the new version fails, the rollout goes back.
//   - If both answer, a short outage has passed. If failures then rise again without an outage,
//     the rollout goes back.
//
// A member with more failures than before, but too few to go back, is observed for as long as
// the first one.
//
// # What lasts
//
// A version that runs under a hold is never written down as the one to run. So a member
// that restarts, or whose hold expires, returns to the last confirmed version by itself.
//
// The wanted version is a register for each plugin, in which the highest sequence number
// wins. Members ask each other for it, and fetch what they lack. The coordinator writes
// its own register last: if it dies before another member has the new value, the rollout
// has not happened, also after the coordinator's return.
//
// # A reload
//
// A reload of the cluster is a rollout of [registry.ConfigRollout], with the same steps. Its hold
// excludes those of all plugins. Each member stages its own file, and each plugin that changes is
// observed on its own. Nothing of it is written down, so a member that restarts takes its file.
// See reload.go.
//
// # Leaves
//
// A parent tells its leaves the wanted versions of filters, and sends them the files: see
// parent.go and leaf.go. A leaf has no say in a rollout, and sees only confirmed versions.
// Invalidations and answers overtake a module on the link. A leaf keeps the files on its disk,
// so a site's parent with a disk fetches each version once.
//
// # Lags
//
// A node must not answer through a filter that a confirmed version has replaced. lag.go says
// when that is or may be so.
//
// # The wire
//
// A request and its answer are one JSON object each: see message.go. A newer version may
// add fields and steps. Package gossip carries them.
package rollout
