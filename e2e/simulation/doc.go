// Package simulation runs real caches together in simulated time: three members and a leaf, each
// with a real store on a disk in memory. It serves only tests.
//
// A seed chooses a source, which may be polled, watched or mirrored, and a script. The script
// changes and deletes names, invalidates them, evicts entries, slows disks, kills nodes, cuts
// links and stops the source, while clients look the names up. A judge knows what the source really
// had, and checks each answer against the rules in judge.go. The faults in judge_faults_test.go show
// that it finds wrong ones. A second script, in replicas.go, replaces members while the responses of a mirror move.
// A third, in site_script.go, has visitors read a web site through each node's real mirror, and holds
// the answers to the rules in site_model.go. A fourth, in freeze_script.go, lets freezes race with all of that, under
// the rules in freeze_model.go. A fifth, in audience_script.go, puts an origin that tells its clients apart behind
// each kind of profile, and audience_model.go says who may get which answer.
//
// Package cache, package store and the link between a leaf and its parent are the production
// code. The replication of invalidations is a model, see network.go, because gossip and the lease
// have simulators of their own.
//
// A seed repeats the script. It does not repeat the order of goroutines or the jitter of pauses, so
// a failure that depends on these may need several runs:
//
//	go test ./e2e/simulation -seed=17 -seeds=1 -count=20
package simulation
