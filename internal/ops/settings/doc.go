// Package settings reads, compares and changes settings on all Sentinels of a group, for `config`.
package settings
