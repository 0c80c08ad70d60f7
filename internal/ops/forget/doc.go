// Package forget removes a stopped replica, cluster node or Sentinel from all Sentinels of a group.
package forget
