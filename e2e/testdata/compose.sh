# shellcheck shell=sh
# These functions stand in for a container engine. They need namespaces of their own for
# users, processes, mounts and the network, and the program in root/usr/bin.
set -eu
mount -t tmpfs none /run
ip link add bridge0 type bridge
ip address add 10.77.0.1/24 dev bridge0
ip link set bridge0 up
mkdir -p root/etc root/tmp root/proc root/var/lib/edgecache
echo '127.0.0.1 localhost' >root/etc/hosts

# network NAME NUMBER gives a container a network. Without a number, it has only a loopback.
network() {
	ip netns add "$1"
	ip -n "$1" link set lo up
	[ -n "${2:-}" ] || return 0
	ip link add "to-$1" type veth peer name eth0 netns "$1"
	ip link set "to-$1" master bridge0 up
	ip -n "$1" address add "10.77.0.$2/24" dev eth0
	ip -n "$1" link set eth0 up
	echo "10.77.0.$2 $1" >>root/etc/hosts
}

# inside NAME SOURCE TARGET COMMAND… runs a command on a read-only root with one volume, and without capabilities.
inside() {
	name=$1
	shift
	# shellcheck disable=SC2016 # the inner shell expands them
	ip netns exec "$name" sh -ec '
		mount --bind root root && mount -o remount,bind,ro root
		mount -t proc none root/proc && mount -t tmpfs none root/tmp && mount --bind "$1" "root$2"
		shift 2
		exec env -i PATH=/usr/bin EDGECACHE_DEFAULT_HTTP_LISTEN=:7400 "$(command -v setpriv)" --no-new-privs --bounding-set=-all,+sys_chroot \
			"$(command -v unshare)" --root=root --wd=/var/lib/edgecache "$@"' sh "$@"
}

# soon COMMAND… repeats a command until it succeeds, for a minute at most.
soon() {
	for _ in $(seq 300); do
		"$@" >/dev/null 2>&1 && return
		sleep 0.2
	done
	"$@"
}

# ask NUMBER ARGUMENT… prints the status of a lookup at a container, as if its port were published.
ask() {
	number=$1
	shift
	curl -q -sS --noproxy '*' -o /dev/null -w 'status %{http_code}\n' --cacert cluster/operator/ca.pem --connect-to "::10.77.0.$number:" "$@" \
		https://localhost:7400/v1/services/web
}
