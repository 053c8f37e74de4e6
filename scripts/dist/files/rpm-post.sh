# rpm runs this after it has installed the package; $1 is the number of installed versions.
systemd-sysusers edgecache.conf || :

# The configuration may hold secrets, so only root and the service read it. The group
# does not exist yet when the file is unpacked. A group that the administrator chose stays.
config=/etc/edgecache/edgecache.yaml
if [ -f $config ] && [ ! -L $config ] && [ "$(stat -c %G $config)" = root ]; then
	chgrp edgecache $config || :
fi

if [ "$1" -eq 1 ]; then
	systemctl enable edgecache.service || :
	[ ! -d /run/systemd/system ] || systemctl start edgecache.service || :
fi
