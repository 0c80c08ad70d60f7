apiVersion: v2
name: gosentinel
description: Redis or Valkey with automatic failover, synchronous replication and one writable Service
type: application
version: 0.10.0
appVersion: 0.10.0
# The proxies use the sleep action of preStop hooks.
kubeVersion: ">=1.30.0-0"
keywords: [redis, valkey, sentinel]
