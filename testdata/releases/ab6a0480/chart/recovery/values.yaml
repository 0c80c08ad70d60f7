image: {repository: gosentinel}
auth: {password: fixture-password}
server: {journal: 24h, journalSize: 4gb}
backup: {enabled: true, activeDeadlineSeconds: 3600}
