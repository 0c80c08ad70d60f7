# Usage: rpm.sh DIRECTORY GOSENTINEL.rpm GOSENTINEL-REDIS-SENTINEL.rpm
#
# Installs and removes the packages in a copy of this system in memory. Its rpm database is empty,
# so dependencies are not checked.
root=$1/root
mount -t tmpfs none "$1"
mkdir "$1/upper" "$1/work" "$root"
mount -t overlay overlay -o "lowerdir=/,upperdir=$1/upper,workdir=$1/work" "$root"
mount --bind /dev "$root/dev"
mount -t tmpfs none "$root/tmp" # the files of other programs must not affect the test
mount -t proc proc "$root/proc"
rm -rf "$root/run/systemd" "$root/etc/redis/sentinel.conf"
cp "$2" "$root/main.rpm"
cp "$3" "$root/replace.rpm"
in_root() { chroot "$root" env HOME=/root TMPDIR=/tmp PATH=/usr/sbin:/usr/bin:/sbin:/bin "$@"; }
quietly() { in_root "$@" >"$root/log" 2>&1 || { cat "$root/log"; exit 1; }; }

quietly rpm --force-debian --nodeps -i /main.rpm /replace.rpm
in_root gosentinel version | cut -d' ' -f1
in_root stat -c '%n %a %U:%G' /etc/gosentinel/sentinel.conf
in_root ls /usr/lib/systemd/system/redis-sentinel.service.d
echo '# changed' >>"$root/etc/gosentinel/sentinel.conf"
quietly rpm --force-debian --nodeps -U --replacepkgs /main.rpm
in_root tail -n 1 /etc/gosentinel/sentinel.conf
quietly rpm --force-debian --nodeps -e gosentinel-redis-sentinel gosentinel
in_root ls /etc/gosentinel
test ! -e "$root/usr/bin/gosentinel"
test ! -e "$root/usr/lib/systemd/system/redis-sentinel.service.d/50-gosentinel.conf"
