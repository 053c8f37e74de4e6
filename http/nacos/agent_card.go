package nacos

import (
	"cmp"
	"slices"
	"strings"
)

// completeCard gives the card of another registry what clients of Nacos need. They know
// the fields of A2A 0.3, and Spring AI Alibaba throws if one of its defaults is missing.
func completeCard(card fields) {
	delete(card, "signatures") // they are those of other bytes
	olderInterfaces(card)
	olderSecurity(card)
	capabilities := object(card["capabilities"])
	capabilities.complete(fields{"streaming": false, "pushNotifications": false, "stateTransitionHistory": false})
	card["capabilities"] = capabilities
	card.complete(fields{
		"description": "", "version": "", "preferredTransport": "JSONRPC", "protocolVersion": "0.3.0",
		"defaultInputModes": []any{}, "defaultOutputModes": []any{}, "skills": []any{},
		"supportsAuthenticatedExtendedCard": capabilities["extendedAgentCard"] == true,
	})
	for _, skill := range objects(card["skills"]) {
		skill.complete(fields{"id": skill.text("name"), "name": skill.text("id"), "description": "", "tags": []any{}})
	}
}

// olderInterfaces adds the addresses of a card of A2A 1.0 in the form of 0.3. That form has
// one version of the protocol, so it gets an older one if the agent speaks any.
func olderInterfaces(card fields) {
	all := objects(card["supportedInterfaces"])
	if len(all) == 0 || card.text("url") != "" {
		return
	}
	main := all[max(0, slices.IndexFunc(all, func(i fields) bool { return strings.HasPrefix(i.text("protocolVersion"), "0.") }))]
	transport := func(i fields) string { return cmp.Or(i.text("protocolBinding"), i.text("transport"), "JSONRPC") }
	var additional []fields
	for _, i := range all {
		if i.text("protocolVersion") == main.text("protocolVersion") {
			additional = append(additional, fields{"url": i["url"], "transport": transport(i)})
		}
	}
	card["url"], card["preferredTransport"], card["additionalInterfaces"] = main["url"], transport(main), additional
	card["protocolVersion"] = cmp.Or(main.text("protocolVersion"), card.text("protocolVersion"), "1.0")
}

// schemeTypes has the types of security schemes in A2A 0.3, by their keys in 1.0.
var schemeTypes = map[string]string{
	"apiKeySecurityScheme": "apiKey", "httpAuthSecurityScheme": "http", "oauth2SecurityScheme": "oauth2",
	"openIdConnectSecurityScheme": "openIdConnect", "mtlsSecurityScheme": "mutualTLS",
}

// olderSecurity puts the security schemes and requirements of A2A 1.0 into the form of 0.3.
func olderSecurity(card fields) {
	schemes := object(card["securitySchemes"])
	for name, scheme := range schemes {
		for key, inner := range object(scheme) {
			if older := object(inner); schemeTypes[key] != "" {
				older["type"] = schemeTypes[key]
				if location, ok := older["location"]; ok {
					older["in"] = location
					delete(older, "location")
				}
				schemes[name] = older
			}
		}
	}
	var security []fields
	for _, requirement := range objects(card["securityRequirements"]) {
		scopes := fields{}
		for name, list := range object(requirement["schemes"]) {
			scopes[name] = object(list)["list"]
			scopes.complete(fields{name: []any{}})
		}
		security = append(security, scopes)
	}
	if security != nil {
		card.complete(fields{"security": security})
	}
}

// complete sets the fields that are missing or null.
func (f fields) complete(defaults fields) {
	for key, value := range defaults {
		if f[key] == nil {
			f[key] = value
		}
	}
}

// text returns a field, or "" if it is no text.
func (f fields) text(key string) string {
	text, _ := f[key].(string)
	return text
}

// object returns a decoded value itself if it is an object, and else an empty one.
func object(value any) fields {
	if members, ok := value.(map[string]any); ok {
		return members
	}
	return fields{}
}

// objects returns the objects in a decoded list.
func objects(value any) (list []fields) {
	elements, _ := value.([]any)
	for _, element := range elements {
		if members, ok := element.(map[string]any); ok {
			list = append(list, members)
		}
	}
	return list
}
