package acl

import (
	"errors"
	"strings"
)

// errFilePassword is the error for a rule that would change a password that a file provides.
var errFilePassword = errors.New("the passwords of this user come from a password file; edit that file instead")

// SetFilePasswords makes passwords the only ones of a user, also if the user is created or
// reloaded later. They are not part of its description, so no saved file has their hashes.
//
// Rule: C-160.
func (us *Users) SetFilePasswords(name string, passwords []string) {
	hashes := make([]string, len(passwords))
	for i, password := range passwords {
		hashes[i] = hash([]byte(password))
	}
	if us.fromFile == nil {
		us.fromFile = map[string][]string{}
	}
	us.fromFile[name] = hashes
	us.applyFilePasswords()
}

// applyFilePasswords also drops nopass and the user's other passwords. A saved description then
// locks the user, instead of opening it or reviving an old password, wherever the file is not read.
func (us *Users) applyFilePasswords() {
	for name, hashes := range us.fromFile { // any order
		if u := us.byName[name]; u != nil {
			u.noPass, u.passwords, u.filePasswords = false, nil, hashes
		}
	}
}

// checkFilePasswords rejects the rules that a user's password file would silently override.
func (us *Users) checkFilePasswords(name string, rules []string) error {
	if _, ok := us.fromFile[name]; !ok {
		return nil
	}
	for _, rule := range rules {
		if strings.IndexAny(rule, "><#!") == 0 {
			return &RuleError{Rule: rule[:1] + "***", Reason: errFilePassword}
		}
		if strings.EqualFold(rule, "nopass") || strings.EqualFold(rule, "resetpass") {
			return &RuleError{Rule: rule, Reason: errFilePassword}
		}
	}
	return nil
}
