package gatewayapi

// translateSession rewrites a rule's sessionPersistence from the fields of Gateway API 1.7 to those of earlier
// versions, which Hanse's own routes have. It leaves what has no equivalent, so that the rule is invalid.
func translateSession(rule any) {
	fields, _ := rule.(map[string]any)
	session, _ := fields["sessionPersistence"].(map[string]any)
	for _, kind := range []string{"cookie", "header"} {
		config, found := session[kind].(map[string]any)
		if !found {
			continue
		}
		session["sessionName"] = config["name"]
		delete(config, "name")
		if lifetime, found := config["lifetimeType"]; found {
			session["cookieConfig"] = map[string]any{"lifetimeType": lifetime}
			delete(config, "lifetimeType")
		}
		if config["path"] == "/" {
			delete(config, "path")
		}
		if len(config) == 0 {
			delete(session, kind)
		}
	}
}
