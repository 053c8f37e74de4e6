// Package jobs_test runs whole jobs: real clients read an upstream through a mirror that was
// started with the manual's command, and then the upstream fails. `make jobs` runs it, and
// docs/reference/jobs.md has the method.
//
// Each file job_* has the upstream, the clients and the directives of nginx for one kind of job.
// The other files play any job against any cache.
package jobs_test
