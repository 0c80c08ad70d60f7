# ssh and scp for the test's hosts. $HOSTS/<ip>/pid has the process whose child is the host's systemd.
ssh() {
	local init
	init=$(pgrep -P "$(cat "$HOSTS/${1#root@}/pid")") || return
	nsenter -t "$init" --net --mount --pid --uts --ipc --cgroup env -i PATH=/usr/local/bin:/usr/bin:/bin sh -c "${*:2}"
}

scp() {
	local target=${*: -1}
	target=${target#root@}
	cp "${@:1:$#-1}" "$HOSTS/${target%%:*}/var/config/${target#*:/etc/gosentinel/}"
}
