package redact

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

const pem = "-----BEGIN EC PRIVATE KEY-----\nMHcCAQEEIPLANTED\n-----END EC PRIVATE KEY-----"

func TestNoPlantedSecretIsLeft(t *testing.T) {
	for name, text := range map[string]string{
		"a field":                      `{"password": "PLANTED"}`,
		"a field's list":               `{"clientSecrets": ["PLANTED", {"a": "PLANTED"}]}`,
		"a command line":               "hanse agent --join-secret PLANTED --region eu",
		"a header in a route":          `{"set": [{"name": "X-Api-Key", "value": "PLANTED"}]}`,
		"a header in a policy":         `{"headers": [{"name": "x-session", "values": ["PLANTED"]}]}`,
		"a header of Envoy":            `{"header": {"key": "authorization", "value": "PLANTED"}}`,
		"a match of Envoy":             `{"name": "cookie", "string_match": {"exact": "PLANTED"}}`,
		"any header that is set":       `{"requestHeaderModifier": {"set": [{"name": "door", "value": "PLANTED"}]}}`,
		"any header that is matched":   `{"notHeaders": [{"name": "x-door", "values": ["PLANTED"]}]}`,
		"any header of Envoy":          `{"request_headers_to_add": [{"header": {"key": "door", "value": "PLANTED"}}]}`,
		"any match of Envoy":           `{"header": {"name": "door", "string_match": {"exact": "PLANTED"}}}`,
		"any predicate of Envoy":       `{"input": {"typed_config": {"header_name": "a"}}, "value_match": "PLANTED"}`,
		"any query parameter":          `{"queryParams": [{"name": "door", "value": "PLANTED"}]}`,
		"a map of headers":             `{"headers": {"Cookie": "PLANTED"}}`,
		"a URL":                        `{"url": "https://ann:PLANTED@login.test/keys"}`,
		"a URL with an at sign":        `{"url": "https://ann:PL@NTED-PLANTED@login.test/keys"}`,
		"a query":                      `GET /a?b=c&access_token=PLANTED&d=e`,
		"a key":                        pem,
		"a key that is cut off":        "-----BEGIN PRIVATE KEY-----\nPLANTED",
		"a key without its beginning":  "PLANTED\nPLANTED==\n-----END PRIVATE KEY-----\nnext",
		"a key in JSON":                `{"inline": ` + quoted(pem) + `}`,
		"an encoded key":               `{"inline": "` + base64.StdEncoding.EncodeToString([]byte(pem)) + `"}`,
		"a token":                      "joining with hanse-cluster-1.PLANTED-x_y now",
		"a JWT":                        "token eyJhbGciOiJFUzI1NiJ9.PLANTED.PLANTED was refused",
		"a header in a log":            "authorization: Custom PLANTED PLANTED",
		"a bearer in a log":            `msg="sent Bearer PLANTED"`,
		"a variable":                   "HANSE_OPERATOR_TOKEN=PLANTED hanse status",
		"a flag":                       `args=["--token" "PLANTED"]`,
		"a field in a log":             `time=12:00 db.password=PLANTED msg=connected`,
		"a quoted field":               `{"level":"INFO","msg":"x","client_secret":"PLANTED PLANTED"}` + "\n" + `{"msg":"y"}`,
		"JSON in a log that is quoted": `msg="{\"password\":\"PLANTED PLANTED\"}"`,
		"a quote in a field":           `{"client_secret":"PL\"PLANTED","password":"it's PLANTED"` + "\n",
		"a quote in a quoted field":    `msg="{\"password\":\"a\\\"PLANTED\"}"`,
		"a passphrase in YAML":         "  password: correct horse PLANTED",
		"a value on the next line":     "password:\n  PLANTED",
		"a value with marks":           "password=a,PLANTED;PLANTED DB_PASS=PLANTED pwd='a PLANTED'",
		"a signed URL":                 "https://s.test/x?sig=PLANTED&key=PLANTED#a",
		"an encrypted JWT":             "eyJhbGciOi.aaa.bbb.PLANTED.PLANTED",
		"a header of its own":          "X-Auth: PLANTED",
		"a header with quotes":         `Authorization: Digest username="ann", response="PLANTED"`,
		"a cookie with quotes":         `Cookie: a="PLANTED"; b=PLANTED`,
		"a field of XML":               "<password>PLANTED</password>",
		"a header in a log in JSON":    `{"name":"x-session","value":"PLANTED"}` + "\n" + `{"headers":{"Cookie":["PLANTED"]}}`,
		"a log in UTF-16":              "p\x00a\x00s\x00s\x00w\x00o\x00r\x00d\x00=\x00P\x00L\x00A\x00N\x00T\x00E\x00D\x00",
	} {
		for how, out := range map[string]string{"JSON": string(JSON([]byte(text))), "text in a log": string(JSON([]byte("12:00 INFO x\n" + text)))} {
			if how == "text in a log" && strings.HasPrefix(text, "{") && !strings.Contains(text, "\n") {
				// A log does not have whole documents with headers in fields of their own.
				continue
			}
			if strings.Contains(strings.ReplaceAll(out, "\x00", ""), "PLANTED") || strings.Contains(out, base64.StdEncoding.EncodeToString([]byte("MHcCAQEE"))) {
				t.Errorf("%s is left as %s: %s", name, how, out)
			}
		}
	}
}

// Command lines stand in logs as they were typed, in the words of shells and other programs, and as lists.
func TestNoSecretOfACommandLineIsLeft(t *testing.T) {
	for _, words := range [][]string{
		{"curl", "-u", "ann:PLANTED", "https://a.test/login"}, {"curl", "-uann:PLANTED", "-k"}, {"/usr/bin/curl", "--user", "ann:PLANTED"}, {"curl", "--user=ann:PLANTED"},
		{"curl", "-s", "--proxy-user", "ann:PLANTED"}, {"curl", "-E", "client.pem:PLANTED"}, {"curl", "-b", "sid=PLANTED"}, {"smbclient", "-U", "ann%PLANTED"},
		{"sshpass", "-p", "PLANTED", "ssh", "-p", "22", "ann@a.test"}, {"sshpass", "-pPLANTED", "ssh"}, {"mysql", "-h", "db", "-pPLANTED", "shop"},
		{"mysqldump", "--password=PLANTED"}, {"mongosh", "--password", "PLANTED"}, {"wget", "--http-password", "PLANTED"}, {"psql", "--password", "-PLANTED"},
		{"docker", "login", "-u", "ann", "-p", "PLANTED", "registry.test"}, {"redis-cli", "-a", "PLANTED", "ping"}, {"ldapsearch", "-x", "-w", "PLANTED"},
		{"openssl", "rsa", "-passin", "pass:PLANTED"}, {"java", "-jar", "a.jar", "-storepass", "PLANTED"}, {"env", "PGPASSWORD=PLANTED", "psql"}, {"http", "-a", "ann:PLANTED", "a.test"},
		{"curl", "-u", "ann:PLANTED PLANTED"}, {"sshpass", "-p", "it is PLANTED", "ssh"}, {"x", "--api-key", "PLANTED"},
	} {
		list, _ := json.Marshal(words)
		typed := strings.Join(words, " ")
		lines := map[string]string{
			"in single quotes": "'" + strings.Join(words, "' '") + "'", "a list": string(list), "a quoted list": "level=info args=" + quoted(string(list)),
			"a list of Python": "run ['" + strings.Join(words, "', '") + "']", "a list in JSON": `{"args":` + string(list) + "}", "quoted by Go": fmt.Sprintf("run %q", words),
		}
		if strings.Count(typed, " ") == len(words)-1 {
			lines["typed"], lines["in a message"], lines["in JSON"] = "+ "+typed, "it's msg="+quoted("can't run "+typed)+" n=1", `{"msg":`+quoted(typed)+"}"
			lines["a list without quotes"] = fmt.Sprint("run ", words)
		}
		for how, line := range lines {
			once := Text(line)
			if strings.Contains(once, "PLANTED") || !strings.Contains(once, Removed) {
				t.Errorf("%s: %s\nis left as %s", how, line, once)
			}
			if twice := Text(once); twice != once {
				t.Errorf("%s\nbecomes %s", once, twice)
			}
		}
	}
}

func quoted(text string) string {
	data, _ := json.Marshal(text)
	return string(data)
}

func TestWhatIsNoSecretStays(t *testing.T) {
	for _, text := range []string{
		`{"name": "cart", "message": "cluster us has been silent for 6m", "ready": 3, "at": "2026-03-01T12:00:00Z"}`,
		`{"name": "auth", "namespace": "shop", "ports": [{"name": "http", "number": 80}]}`,
		`{"subject": "spiffe://eu.example.org/ns/shop/sa/web", "address": "https://10.0.0.1:7701/v1/status"}`,
		`{"name": "x-tenant", "value": "blue"}`,
		`{"secrets": [{"name": "own", "version_info": "3"}]}`,
	} {
		var before, after any
		if err := json.Unmarshal([]byte(text), &before); err != nil {
			t.Fatal(err)
		}
		out := JSON([]byte(text))
		if err := json.Unmarshal(out, &after); err != nil || quotedAny(before) != quotedAny(after) {
			t.Errorf("%s becomes %s (%v)", text, out, err)
		}
	}
}

func quotedAny(v any) string {
	data, _ := json.Marshal(v)
	return string(data)
}

func TestWhatIsNoSecretOfACommandLineStays(t *testing.T) {
	for _, line := range []string{
		"ssh -p 22 ann@a.test", "docker run -u root -p 80:80 --name cart", "curl -s -o /dev/null https://a.test/x", "mkdir -p /var/lib/hanse", `msg="it's done" next="-u"`,
		"psql -U ann -h db", "hanse proxy --name cart-1 --locality eu", "2026-03-01T12:00:00Z - a: b",
	} {
		if got := Text(line); got != line {
			t.Errorf("%s\nbecomes %s", line, got)
		}
	}
	if got, want := Text("sshpass -p x ssh -p 22 a.test # -u"), "sshpass -p "+Removed+" ssh -p 22 a.test # -u"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// Laws: what was cleaned once does not change any more; JSON stays JSON; and a secret is gone however deep it stands.
func TestLaws(t *testing.T) {
	words := rapid.SampledFrom([]string{"name", "value", "x-api-key", "cart", "password", "headers", "tokens", "https://a:b@c", "Bearer abcdefgh", "key", "", "a=b", "secret=1", `"`})
	rapid.Check(t, func(t *rapid.T) {
		var content any = map[string]any{"password": "PLANTED"}
		for range rapid.IntRange(0, 5).Draw(t, "depth") {
			if rapid.Bool().Draw(t, "list") {
				content = []any{words.Draw(t, "beside"), content}
			} else {
				content = map[string]any{words.Draw(t, "field"): words.Draw(t, "value"), "in " + words.Draw(t, "outer"): content}
			}
		}
		once := JSON([]byte(quotedAny(content)))
		if !json.Valid(once) || strings.Contains(string(once), "PLANTED") {
			t.Fatalf("%s becomes %s", quotedAny(content), once)
		}
		if twice := JSON(once); string(twice) != string(once) {
			t.Fatalf("%s becomes %s", once, twice)
		}
	})
}

// BenchmarkLongLines cleans lines that repeat what secrets begin with, and hold none or many. The speed must not depend on the length.
func BenchmarkLongLines(b *testing.B) {
	for _, part := range []string{"curl -u ", "sshpass -p x ", `"-u" `, `\"`, "password ", "password=x ", "authorization ", "https://a", ":\n\n"} {
		for _, size := range []int{1 << 14, 1 << 18} {
			text := strings.Repeat(part, size/len(part))
			b.Run(fmt.Sprintf("%q/%d KiB", part, size>>10), func(b *testing.B) {
				b.SetBytes(int64(size))
				for b.Loop() {
					Text(text)
				}
			})
		}
	}
}

// An Envoy with thousands of services has many megabytes of numbers. A quadratic search would not end.
func TestLargeTexts(t *testing.T) {
	text := strings.Repeat("cluster.p.80.cart.shop.svc.clusterset.local::10.0.0.1:80::cx_active::0\n", 1<<16)
	if Text(text) != text {
		t.Error("numbers are taken for secrets")
	}
}
