// Package external decides what a client on the external port may run and see, and translates
// the addresses for it. Administrative commands, fields, INFO lines and events are allow-listed,
// so that a later addition to the main port cannot reveal an internal address here. The package
// is pure.
package external
