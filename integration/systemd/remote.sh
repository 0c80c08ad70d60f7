# Runs a command on a host's console. $HOSTS/<ip>/pid has the process whose child is the host's systemd.
# The command has the same environment as under sudo; see complicate in host_linux.go.
console() {
	local init
	init=$(pgrep -P "$(cat "$HOSTS/$1/pid")") || return
	nsenter -t "$init" --net --mount --pid --uts --ipc --cgroup env -i PATH=/usr/bin:/bin LANG=fo_FO.UTF-8 "$(cat "$HOSTS/$1/etc/sudo.env")" sh -c "${*:2}"
}
