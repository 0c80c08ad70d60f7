// Package replies formats the replies to INFO and SENTINEL REGISTER from values that the core has gathered.
package replies
