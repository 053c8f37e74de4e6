#!/bin/sh
# dpkg runs this after it has unpacked the package.
set -e
[ "$1" = configure ] || exit 0

systemd-sysusers edgecache.conf

# The configuration may hold secrets, so only root and the service read it. The group
# does not exist yet when the file is unpacked. A group that the administrator chose stays.
config=/etc/edgecache/edgecache.yaml
if [ -f $config ] && [ ! -L $config ] && [ "$(stat -c %G $config)" = root ]; then
	chgrp edgecache $config || :
fi

# deb-systemd-helper remembers whether the administrator has disabled the service.
deb-systemd-helper unmask edgecache.service >/dev/null || true
if deb-systemd-helper --quiet was-enabled edgecache.service; then
	deb-systemd-helper enable edgecache.service >/dev/null || true
else
	deb-systemd-helper update-state edgecache.service >/dev/null || true
fi

if [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
	# This also starts a service that was stopped, as after apt remove, unless the
	# administrator has disabled it.
	deb-systemd-invoke restart edgecache.service || true
fi
