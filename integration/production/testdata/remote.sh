# Runs a command on a host's console. $HOSTS/<ip>/pid has the process whose child is the host's systemd.
console() {
	local init
	init=$(pgrep -P "$(cat "$HOSTS/$1/pid")") || return
	nsenter -t "$init" --net --mount --pid --uts --ipc --cgroup env -i PATH=/usr/local/bin:/usr/bin:/bin sh -c "${*:2}"
}
