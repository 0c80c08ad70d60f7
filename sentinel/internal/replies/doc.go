// Package replies formats the replies to INFO, SENTINEL REGISTER and SENTINEL SYNC from values that the core has gathered.
package replies
