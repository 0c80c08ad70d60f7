package trace

import (
	"gosentinel/conf"
	"gosentinel/sentinel"
)

// reloadedSecret is what a trace keeps of a sentinel.SecretReloaded.
type reloadedSecret struct {
	Setting, Name, Path string
	Masks               []string
}

func (k *masker) reloaded(f conf.SecretFile) *reloadedSecret {
	return &reloadedSecret{f.Setting, f.Name, f.Path, k.texts(f.Values)}
}

func (k *masker) texts(secrets []conf.Secret) (masks []string) {
	for _, secret := range secrets {
		masks = append(masks, k.text(secret.Reveal()))
	}
	return masks
}

func (r reloadedSecret) input() sentinel.SecretReloaded {
	f := conf.SecretFile{Setting: r.Setting, Name: r.Name, Path: r.Path}
	for _, mask := range r.Masks {
		f.Values = append(f.Values, conf.NewSecret(mask))
	}
	return sentinel.SecretReloaded{File: f}
}
