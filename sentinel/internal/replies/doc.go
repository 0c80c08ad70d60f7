// Package replies formats the replies to INFO and to several SENTINEL commands from values that the core has gathered.
package replies
