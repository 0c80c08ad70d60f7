# Read by nfpm in the staging directory of packaging/build.
name: gosentinel
arch: ${ARCH}
version: ${VERSION}
version_schema: none
maintainer: ${MAINTAINER}
section: database
priority: optional
license: BSD-3-Clause
description: |-
  drop-in replacement for Redis Sentinel
  gosentinel monitors Redis or Valkey masters and their replicas, fails over
  automatically and notifies clients. It uses the commands, configuration and
  events of Redis Sentinel and can share a quorum with it.
  .
  This package provides the gosentinel service but does not start it. To replace
  an installed redis-sentinel, also install gosentinel-redis-sentinel.
contents:
  - {src: gosentinel, dst: /usr/bin/gosentinel, file_info: {mode: 0755}}
  - {src: lib/gosentinel/redis-server, dst: /usr/lib/gosentinel/redis-server}
  - {src: lib/systemd/system/gosentinel.service, dst: /usr/lib/systemd/system/gosentinel.service}
  - {src: lib/systemd/system/gosentinel-proxy@.service, dst: /usr/lib/systemd/system/gosentinel-proxy@.service}
  - {src: lib/systemd/system/gosentinel-proxies.service, dst: /usr/lib/systemd/system/gosentinel-proxies.service}
  - {src: lib/systemd/system/gosentinel@.service, dst: /usr/lib/systemd/system/gosentinel@.service}
  - {src: lib/systemd/system/gosentinel-server@.service, dst: /usr/lib/systemd/system/gosentinel-server@.service}
  - {src: lib/systemd/system/gosentinel-backup@.service, dst: /usr/lib/systemd/system/gosentinel-backup@.service}
  - {src: lib/systemd/system/gosentinel-backup@.timer, dst: /usr/lib/systemd/system/gosentinel-backup@.timer}
  - {src: lib/sysusers.d/gosentinel.conf, dst: /usr/lib/sysusers.d/gosentinel.conf}
  - {src: files/sentinel.conf, dst: /etc/gosentinel/sentinel.conf, type: config|noreplace, file_info: {mode: 0640}}
  - {src: files/needrestart.conf, dst: /etc/needrestart/conf.d/gosentinel.conf, type: config|noreplace, file_info: {mode: 0644}}
  - {src: files/lintian, dst: /usr/share/lintian/overrides/gosentinel, packager: deb}
  - {src: share, dst: /usr/share, type: tree}
overrides:
  deb:
    depends: [systemd | systemd-standalone-sysusers | systemd-sysusers]
    scripts: {postinstall: deb/gosentinel.postinst, preremove: deb/gosentinel.prerm, postremove: deb/gosentinel.postrm}
  rpm:
    depends: [systemd]
    scripts: {postinstall: rpm/gosentinel.post, preremove: rpm/gosentinel.preun}
rpm:
  buildhost: localhost
