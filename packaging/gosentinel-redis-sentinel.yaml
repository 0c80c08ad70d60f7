# Read by nfpm in the staging directory of packaging/build.
name: gosentinel-redis-sentinel
arch: all
version: ${VERSION}
version_schema: none
maintainer: ${MAINTAINER}
section: database
priority: optional
license: BSD-3-Clause
description: |-
  run the redis-sentinel service with gosentinel
  The service keeps its configuration file, user and logs. Removing this package
  restores Redis Sentinel.
contents:
  - {src: gosentinel, dst: /usr/bin/redis-sentinel, type: symlink, packager: deb}
  - {src: gosentinel, dst: /usr/share/doc/gosentinel-redis-sentinel, type: symlink}
  - {src: files/redis-sentinel.conf, dst: /usr/lib/systemd/system/redis-sentinel.service.d/50-gosentinel.conf, packager: rpm}
# With an exact version, an upgrade of gosentinel alone would remove this package and restore Redis Sentinel.
overrides:
  deb:
    depends: ["gosentinel (>= ${VERSION})", redis-sentinel]
    scripts:
      preinstall: deb/gosentinel-redis-sentinel.preinst
      postinstall: deb/gosentinel-redis-sentinel.postinst
      preremove: deb/gosentinel-redis-sentinel.prerm
      postremove: deb/gosentinel-redis-sentinel.postrm
  rpm:
    depends: ["gosentinel >= ${VERSION}", "redis >= 6.2"]
    scripts:
      postinstall: rpm/gosentinel-redis-sentinel.post
      preremove: rpm/gosentinel-redis-sentinel.preun
      postremove: rpm/gosentinel-redis-sentinel.post
deb:
  fields:
    Source: gosentinel
rpm:
  buildhost: localhost
