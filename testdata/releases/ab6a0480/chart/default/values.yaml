image: {repository: gosentinel}
auth: {password: fixture-password}
