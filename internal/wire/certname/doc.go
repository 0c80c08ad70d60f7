// Package certname decides whether a certificate from a trusted CA belongs to the server that was dialled.
//
// A CA can sign the certificates of many services, and any of them can get an address that a server has
// left. Policy holds the operator's settings. Without a setting, Memory decides for each address.
package certname
