// Package redact owns the removal of secrets from JSON and text that leave a machine, such as a bug report. It goes by the names of fields and headers and by
// the forms of credentials, and rather takes too much than too little.
package redact

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// Removed stands where a secret was.
const Removed = "(removed)"

// JSON removes the secrets from a JSON document, and indents it. What is no JSON is taken for text.
func JSON(data []byte) []byte {
	content, ok := decoded(data)
	if !ok {
		return []byte(Text(string(data)))
	}
	var out bytes.Buffer
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if enc.Encode(cleaned(content, anywhere)) != nil {
		return []byte(Removed)
	}
	return out.Bytes()
}

// decoded reads the one document that data is.
func decoded(data []byte) (content any, ok bool) {
	in := json.NewDecoder(bytes.NewReader(data))
	in.UseNumber()
	return content, in.Decode(&content) == nil && !in.More()
}

// scope is the sensitivity that a part of a document inherits from the fields around it.
type scope int

const (
	anywhere scope = iota
	// inHeaders is within a field about headers or query parameters.
	inHeaders
	// inSecret is within a secret, so all of it is one.
	inSecret
)

// of returns the scope of a field. inCredential is set if its object names a header whose value must go.
func (s scope) of(field string, inCredential bool) scope {
	switch {
	case isSecret(field) || inCredential && isValue(field):
		return inSecret
	case containsAny(plain(field), "header", "queryparam"):
		return max(s, inHeaders)
	}
	return s
}

// cleaned returns a decoded document without secrets.
func cleaned(content any, in scope) any {
	secret := in == inSecret
	switch c := content.(type) {
	case map[string]any:
		about := namesCredential(c, in)
		out := make(map[string]any, len(c))
		for name, value := range c {
			if text, isText := value.(string); isText && describes[name] {
				out[name] = Text(text)
				continue
			}
			out[Text(name)] = cleaned(value, in.of(name, about))
		}
		return out
	case []any:
		// It may be a command line.
		var args arguments
		out := make([]any, len(c))
		for i, value := range c {
			if word, isText := value.(string); isText {
				value = args.clean(word)
			}
			out[i] = cleaned(value, in)
		}
		return out
	case string:
		if secret && c != "" || holdsKey(c) {
			return Removed
		}
		return Text(c)
	case json.Number:
		if secret {
			return Removed
		}
	}
	return content
}

// describes has fields that say which secret is meant, or what it is.
var describes = map[string]bool{"name": true, "@type": true, "version_info": true, "last_updated": true}

// plain writes a name as it is compared: "X-Api_Key" becomes "xapikey".
func plain(name string) string {
	return strings.NewReplacer("-", "", "_", "", ".", "", " ", "").Replace(strings.ToLower(name))
}

func containsAny(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(p string) bool { return strings.Contains(text, p) })
}

// isSecret reports whether the field, variable or header of a name holds a credential.
func isSecret(name string) bool {
	return containsAny(plain(name), "passw", "passphrase", "pwd", "secret", "privatekey", "apikey", "accesskey", "credential", "authorization", "cookie", "bearer", "token", "signature")
}

// isHeaderSecret also knows names that mean a credential for a header only.
func isHeaderSecret(name string) bool {
	return isSecret(name) || containsAny(plain(name), "auth", "key", "session", "jwt", "csrf", "xsrf")
}

// isMeshHeader reports whether a header is a pseudo-header, or one of Envoy's or Hanse's own.
func isMeshHeader(name string) bool {
	return strings.HasPrefix(name, ":") || strings.HasPrefix(name, "x-envoy-") || strings.HasPrefix(name, "x-hanse-")
}

// namesCredential reports whether an object says in one field which header the others are about, as in
// {"name": "x-api-key", "value": …}. Among headers, any that a user has chosen may carry a credential.
func namesCredential(object map[string]any, in scope) bool {
	// A predicate of Envoy's matching API names the header in its input.
	input, _ := object["input"].(map[string]any)
	if config, ok := input["typed_config"].(map[string]any); ok && namesCredential(config, inHeaders) {
		return true
	}
	for _, field := range []string{"name", "key", "header", "headerName", "header_name"} {
		if name, ok := object[field].(string); ok && (isHeaderSecret(name) || in == inHeaders && !isMeshHeader(name)) {
			return true
		}
	}
	return false
}

// isValue reports whether a field has what such a header holds or must match.
func isValue(field string) bool {
	return containsAny(plain(field), "value", "match", "exact", "prefix", "suffix", "contains", "regex")
}

// holdsKey reports whether a text is a private key in PEM, encoded once more.
func holdsKey(text string) bool {
	data, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text))
	return err == nil && bytes.Contains(data, []byte("PRIVATE KEY-----"))
}

// The parts of patterns for a name and what stands behind it: in quotes, in quotes within quotes, or plainly. A part of a value must not stay because
// it has a quote, a comma or a space in it.
const (
	secretName = `([a-z0-9_.-]*(?:passw|passphrase|pwd|secret|private[_-]?key|api[_-]?key|access[_-]?key|credential|token|signature)[a-z0-9_.-]*|[a-z0-9_.-]*pass|` +
		`x-[a-z0-9-]*(?:auth|key|session|jwt|csrf|xsrf)[a-z0-9-]*)`
	headerName = `((?:proxy-)?authorization|(?:set-)?cookie)`
	inQuotes   = `(?:(\\")(?:[^"\\]|\\\\(?:\\.)?)*|(")(?:[^"\\]|\\.)*|(')[^']*)`
	between    = `(\\?["']?\s*[:=>]\s*)`
)

// forms are credentials that can be told by their form, wherever they stand, with what remains of them. Each is looked for only in lines that have one of
// some words, in small letters: an Envoy's statistics have many megabytes.
var forms = []struct {
	words []string
	form  *regexp.Regexp
	left  string
}{
	{[]string{"hanse-"}, regexp.MustCompile(`\bhanse-[a-z]+-[0-9]+\.[A-Za-z0-9_=-]+`), Removed},
	{[]string{"eyj"}, regexp.MustCompile(`\beyJ[A-Za-z0-9_-]+(?:\.[A-Za-z0-9_-]*)+`), Removed},
	{[]string{"bearer", "basic", "digest", "negotiate"}, regexp.MustCompile(`(?i)\b(bearer|basic|digest|negotiate)[\s+]+[A-Za-z0-9._~+/=-]{6,}`), "$1 " + Removed},
	{[]string{"://"}, regexp.MustCompile(`([A-Za-z][A-Za-z0-9+.-]*://)[^/?#\s"']*@`), "${1}" + Removed + "@"},
	{[]string{"="}, regexp.MustCompile(`(?i)([?&](?:sig|key|code|auth|session|sid|jwt|assertion)=)[^&#\s"']+`), "${1}" + Removed},
	{headerWords, regexp.MustCompile(`(?i)\b` + headerName + between + inQuotes), "$1$2$3$4$5" + Removed},
	// A header's value may have spaces and quotes: without quotes around it, it ends with the line.
	{headerWords, regexp.MustCompile(`(?i)\b` + headerName + `(\s*[:=]\s*)[^\s"'\\][^\r\n]*`), "$1$2" + Removed},
	// So does the value of a field of YAML.
	{secretWords, regexp.MustCompile(`(?i)^([\s-]*)` + secretName + `(:\s+)[^\s"'|>][^\r\n]*`), "$1$2$3" + Removed},
	{secretWords, regexp.MustCompile(`(?i)` + secretName + `(\\?["']?\s*[:=>]\s*|\s+)` + inQuotes), "$1$2$3$4$5" + Removed},
	{secretWords, regexp.MustCompile(`(?i)` + secretName + `(\s*[:=>]\s*)(?:[^\s"'\\&]|\\[^"'])+`), "$1$2" + Removed},
}

var (
	headerWords = []string{"authorization", "cookie"}
	secretWords = []string{"pass", "pwd", "secret", "key", "credential", "token", "signature", "x-"}
)

// Text removes the secrets from a text. One in UTF-16, as PowerShell writes logs, becomes plain by losing its zero bytes.
func Text(text string) string {
	text = withoutKeys(strings.ReplaceAll(text, "\x00", ""))
	var out strings.Builder
	for len(text) > 0 {
		line := firstLine(text)
		text = text[len(line):]
		out.WriteString(cleanedLine(line))
	}
	return out.String()
}

// firstLine returns the beginning of a text up to the first line end behind which no value of the same line can stand.
func firstLine(text string) string {
	end, goesOn := 0, false
	for end < len(text) {
		next := strings.IndexByte(text[end:], '\n')
		if next < 0 {
			return text
		}
		// Behind an empty line, the value is still to come.
		if line := strings.TrimRight(text[end:end+next], " \t\r"); line != "" {
			goesOn = strings.ContainsRune(":=|>", rune(line[len(line)-1]))
		}
		end += next + 1
		if !goesOn {
			break
		}
	}
	return text[:end]
}

func cleanedLine(line string) string {
	if strings.HasPrefix(line, "{") {
		// A line of a log in JSON says of itself what its fields are.
		if content, ok := decoded([]byte(line)); ok {
			var out bytes.Buffer
			enc := json.NewEncoder(&out)
			enc.SetEscapeHTML(false)
			if enc.Encode(cleaned(content, anywhere)) == nil {
				return strings.TrimSuffix(out.String(), "\n") + line[len(strings.TrimRight(line, "\r\n")):]
			}
		}
	}
	line = withoutArguments(line)
	small := strings.ToLower(line)
	for _, f := range forms {
		if containsAny(small, f.words...) {
			line = f.form.ReplaceAllString(line, f.left)
		}
	}
	return line
}

const (
	keyBegin, keyEnd = "-----BEGIN ", "-----END "
	keyKind          = "PRIVATE KEY-----"
)

// withoutKeys removes private keys in PEM, also those whose beginning or end is cut off.
func withoutKeys(text string) string {
	var out strings.Builder
	for {
		at := strings.Index(text, keyKind)
		if at < 0 {
			out.WriteString(text)
			return out.String()
		}
		before := text[:at]
		begin, end := strings.LastIndex(before, keyBegin), strings.LastIndex(before, keyEnd)
		text = text[at+len(keyKind):]
		if begin > end {
			out.WriteString(before[:begin] + Removed)
			// Up to its own end, if that is there.
			if next := strings.Index(text, keyKind); next >= 0 && strings.LastIndex(text[:next], keyEnd) > strings.LastIndex(text[:next], keyBegin) {
				text = text[next+len(keyKind):]
			} else if next < 0 {
				text = ""
			}
			continue
		}
		if end < 0 {
			out.WriteString(before + keyKind)
			continue
		}
		out.WriteString(withoutTail(before[:end]) + Removed)
	}
}

// keyTail is what a key's lines look like. Those of a log have spaces in them.
var keyTail = regexp.MustCompile(`^[A-Za-z0-9+/=]*$`)

// withoutTail removes the last lines of a text that may belong to a key.
func withoutTail(text string) string {
	for text != "" {
		rest := strings.TrimRight(text, "\r\n\t ")
		at := strings.LastIndexAny(rest, " \t\r\n") + 1
		if !keyTail.MatchString(rest[at:]) {
			return text
		}
		text = rest[:at]
	}
	return text
}
