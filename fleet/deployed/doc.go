// Package deployed carries the deployed versions of filters from a parent to its leaves. It
// knows neither what a version is nor who may run it: see package rollout.
//
// A [Parent] sends one frame with all versions when a leaf connects, and again after each
// change. A [Leaf] asks for the files that it lacks. They come with package transfer, so they
// yield to invalidations, leases and answers.
//
// Neither end sends a frame unless the other has said in its greeting that it knows them.
package deployed

import "github.com/edgecache/edgecache/fleet/link"

// kindVersions is the kind of the frame with the versions, which goes down.
const kindVersions = link.KindModules + 1
