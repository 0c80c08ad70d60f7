// Package maintenance suspends and resumes automatic failover on all Sentinels of a group.
package maintenance
