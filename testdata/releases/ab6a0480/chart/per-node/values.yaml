image: {repository: gosentinel}
nameOverride: sessions
auth: {password: fixture-password}
proxy: {perNode: true}
backup: {enabled: true, serviceAccount: {create: true}}
