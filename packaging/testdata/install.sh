# Installs, upgrades and removes packages in a copy of this system that is thrown
# away: install.sh FOLDER GOSENTINEL.deb GOSENTINEL-REDIS-SENTINEL.deb INSTALL-MAIN INSTALL-BOTH.
# The last two are the install guide's commands. What is written goes to memory, and dpkg knows of no other package.
root=$1/root
mkdir -p "$1"
mount -t tmpfs none "$1"
mkdir "$1/upper" "$1/work" "$root"
mount -t overlay overlay -o "lowerdir=/,upperdir=$1/upper,workdir=$1/work" "$root"
mount --bind /dev "$root/dev"
mount -t tmpfs none "$root/tmp" # the files of other programs must not affect the test
rm -rf "$root/var/lib/dpkg" "$root/packages" "$root"/var/lib/apt/lists/*
mkdir -p "$root/var/lib/dpkg/info" "$root/var/lib/dpkg/updates" "$root/packages"
: >"$root/var/lib/dpkg/status"
cp "$2" "$root/packages/gosentinel.deb"
cp "$3" "$root/packages/replace.deb"
mkdir "$root/packages/first" "$root/packages/later"
cp "$2" "$3" "$root/packages/first"

# package NAME VERSION makes a package of what is in /tmp/new.
package() {
	mkdir -p "$root/tmp/new/DEBIAN"
	printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: A <a@b.example>\nDescription: stands in\n' "$1" "$2" >"$root/tmp/new/DEBIAN/control"
	dpkg-deb --root-owner-group -Znone -b "$root/tmp/new" "$root/packages/$1-$2.deb" >/dev/null
	rm -r "$root/tmp/new"
}
# original VERSION is a redis-sentinel as Debian packs it.
original() {
	mkdir -p "$root/tmp/new/usr/bin" "$root/tmp/new/etc/redis"
	printf '#!/bin/sh\necho the original %s\n' "$1" >"$root/tmp/new/usr/bin/redis-sentinel"
	chmod 755 "$root/tmp/new/usr/bin/redis-sentinel"
	echo 'port 26379' >"$root/tmp/new/etc/redis/sentinel.conf"
	package redis-sentinel "$1"
}
# later NAME makes version 99 of one of ours.
later() {
	dpkg-deb -R "$root/packages/$1.deb" "$root/tmp/new"
	sed -i -E 's/^Version: .*/Version: 99/; s/\(>= [^)]*\)/(>= 99)/' "$root/tmp/new/DEBIAN/control"
	dpkg-deb --root-owner-group -Znone -b "$root/tmp/new" "$root/packages/$1-99.deb" >/dev/null
	rm -r "$root/tmp/new"
}
in_root() { chroot "$root" env DEBIAN_FRONTEND=noninteractive PATH=/usr/sbin:/usr/bin:/sbin:/bin "$@"; }
quietly() { in_root "$@" >"$1.log" 2>&1 || { cat "$1.log"; exit 1; }; }
# as_in_guide FOLDER COMMAND runs a command as if systemd were running, and prints the services that it restarts.
as_in_guide() {
	mkdir -p "$root/run/systemd/system"
	: >"$root/restarts"
	echo y | quietly sh -c "cd $1; sudo() { \"\$@\"; }; $2"
	rm -r "$root/run/systemd/system"
	cat "$root/restarts"
}
# tell WHEN says what runs by either name.
tell() {
	printf '%s:' "$1"
	for name in redis-sentinel redis-sentinel.redis; do
		if [ -e "$root/usr/bin/$name" ]; then
			printf ' %s is %s;' "$name" "$(in_root "$name" version | cut -d' ' -f1-3 | sed -E 's/^gosentinel .*/gosentinel/')"
		fi
	done
	echo
}

rm -f "$root"/usr/bin/redis-sentinel "$root"/etc/redis/sentinel.conf
mkdir -p "$root/tmp/new"
package systemd 252
original 5:7.0.15
original 5:7.0.16
later gosentinel
later replace
cp "$root/packages/gosentinel-99.deb" "$root/packages/later/gosentinel_99_$(dpkg --print-architecture).deb"
rm -f "$root/usr/bin/systemctl" "$root/usr/bin/deb-systemd-invoke"
printf '#!/bin/sh\n' >"$root/usr/bin/systemctl"
printf '#!/bin/sh\necho "$*" >>/restarts\n' >"$root/usr/bin/deb-systemd-invoke"
chmod 755 "$root/usr/bin/systemctl" "$root/usr/bin/deb-systemd-invoke"
cd "$1" || exit
packages=/packages

quietly dpkg -i $packages/systemd-252.deb $packages/redis-sentinel-5:7.0.15.deb
tell 'the original alone'
quietly dpkg -i $packages/gosentinel.deb
tell 'with gosentinel beside'
in_root stat -c '%n %a %U:%G' /etc/gosentinel/sentinel.conf
echo '# changed' >>"$root/etc/gosentinel/sentinel.conf"
as_in_guide $packages/first "$5"
tell 'in its place'
quietly dpkg -i $packages/redis-sentinel-5:7.0.16.deb
tell 'the original upgraded'
as_in_guide $packages/later "$4"
tell 'only gosentinel upgraded'
quietly dpkg -i $packages/gosentinel-99.deb $packages/replace-99.deb
tell 'gosentinel upgraded'
grep -x '# changed' "$root/etc/gosentinel/sentinel.conf"

# A program that finds a line that the original would not load.
mv "$root/usr/bin/gosentinel" "$root/usr/bin/gosentinel.true"
cat >"$root/usr/bin/gosentinel" <<'END'
#!/bin/sh
case "$*" in
'check-config --for redis-7.0 -') ;;
'check-config --for redis-7.0 /etc/redis/sentinel.conf') echo 'line 7: sentinel state-config-file'; exit 1 ;;
*) exec gosentinel.true "$@" ;;
esac
END
chmod 755 "$root/usr/bin/gosentinel"
if in_root dpkg -r gosentinel-redis-sentinel >removal.log 2>&1; then
	echo 'removed, though the original would not start'
fi
grep -E '^(line 7|redis-sentinel 7)' removal.log
tell 'not removed'
mv "$root/usr/bin/gosentinel.true" "$root/usr/bin/gosentinel"

quietly dpkg -r gosentinel-redis-sentinel
tell 'taken out of its place'
quietly dpkg -r gosentinel
test -f "$root/etc/gosentinel/sentinel.conf"
quietly dpkg -P gosentinel gosentinel-redis-sentinel
tell 'purged'
in_root sh -c 'ls -d /etc/gosentinel /var/lib/gosentinel /usr/lib/gosentinel /usr/share/doc/gosentinel* 2>/dev/null || true'
in_root dpkg-divert --list
