# Usage: image.sh BINARY DIRECTORY ETC COMMANDS HEALTHCHECK...
#
# Runs a Sentinel in the image's file system, read-only except for /data, with the
# files in ETC at /etc/gosentinel. Then runs the shell COMMANDS and the health check.
root=$2/root log=$2/log commands=$4
ip link set lo up
# In this private network namespace, a second address stands in for a remote client.
ip address add 192.0.2.1/32 dev lo
../deploy/docker/root "$1" "$root"
cp -R "$3/." "$root/etc/gosentinel"
shift 4
mount --bind "$root" "$root"
mount -o remount,bind,ro "$root"
mount -t tmpfs -o uid=65532,gid=65532,mode=755 none "$root/data"
mkfifo "$log"
chroot --userspec=65532:65532 "$root" /usr/bin/gosentinel /etc/gosentinel/sentinel.conf >"$log" 2>&1 &
cd "$root/etc/gosentinel/secret"
{
	sed '/Sentinel ID is/q' >"$log.start"
	if ! grep -q 'Sentinel ID is' "$log.start"; then
		cat "$log.start"
		echo 'did not start'
		exit
	fi
	eval "$commands" 2>/dev/null
	redis-cli -p 26379 INFO server 2>/dev/null | grep -o gosentinel_version
	unset REDISCLI_AUTH
	chroot --userspec=65532:65532 "$root" "$@" >/dev/null && echo healthy
	redis-cli -h 192.0.2.1 -p 26379 PING 2>&1 | grep -oE 'PONG|NOAUTH|DENIED'
	kill $!
	cat >/dev/null
} <"$log"
grep '^sentinel monitor another' "$root/data/state.conf"
