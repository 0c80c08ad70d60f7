// Package isolation decides whether a network partition keeps a proxy from serving clients that
// another proxy could serve. It is pure.
package isolation
