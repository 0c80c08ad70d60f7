package conf

// Login is a user and its password. An empty User means the default user.
type Login struct {
	User     string
	Password Secret // empty if there is no login
}

// DefaultPassword returns the password of requirepass-file, or else of requirepass.
func (s *State) DefaultPassword() string {
	return s.SecretFiles.first(RequirePassFile, "", s.RequirePass).Reveal()
}

// PeerLogin returns the credentials for other Sentinels.
//
// Rule: C-62, C-160.
func (s *State) PeerLogin() Login {
	if pass := s.SecretFiles.first(SentinelPassFile, "", s.SentinelPass); pass != (Secret{}) {
		return Login{s.SentinelUser, pass}
	}
	return Login{Password: Secret{s.DefaultPassword()}}
}

// ServerLogin returns the credentials for the servers of the master or cluster that has this
// name and these options.
//
// Rule: C-160.
func (s *State) ServerLogin(name string, o *Options) Login {
	var login Login
	if o.AuthPass != nil {
		login.Password = *o.AuthPass
	}
	login.Password = s.SecretFiles.first(AuthPassFile, name, login.Password)
	if o.AuthUser != nil && (o.AuthPass != nil || login.Password != Secret{}) {
		login.User = *o.AuthUser
	}
	return login
}

// WithPassphrases returns t with the key passphrases that come from files.
func (t TLS) WithPassphrases(files SecretFiles) *TLS {
	t.KeyFilePass = files.first(KeyPassFile, "", t.KeyFilePass)
	t.ClientKeyFilePass = files.first(ClientKeyPassFile, "", t.ClientKeyFilePass)
	return &t
}
