// Package logins has the report in which a proxy says which passwords it and its clients use, and
// decides from it whether an old password can be retired. Pure.
//
// Rule: P-151.
package logins
