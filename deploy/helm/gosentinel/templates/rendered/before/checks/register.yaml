{{- /*
Records this group's name in .Release, which all subcharts share. Helm renders deeper files first, so
upgrade.yaml sees the name of every group, even from a subchart that is nested one level deeper.
*/}}
{{- $key := print "gosentinel/" (include "gosentinel.name" .) }}
{{- if ne (get .Release $key | default .Template.BasePath) .Template.BasePath }}
{{- fail "this release has several gosentinel subcharts: give each its own fullnameOverride" }}
{{- end }}
{{- $_ := set .Release $key .Template.BasePath }}
