// Package shipped_test runs one job through the Debian package with its unit, the image and the
// chart, with the commands of the manual. `make shipped` builds a release and runs it.
//
// systemd, apt and Docker are the real programs, each in namespaces of its own with no way out.
// There is no kubelet: Helm renders the chart, and Docker runs its pods with the user, the
// read-only folders and the limits that they specify. The Dockerfile needs the image golang from
// the network, so the image is that of `make dist`.
package shipped_test
