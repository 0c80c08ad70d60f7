package clients

func isExcused(application string, p path, e event, s symptom) bool { return false }
