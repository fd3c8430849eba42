//go:build kafka

package main

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// Every password contains "hunter2". As in Kafka's documentation, keytool's key stores also hold the CA.
const keyStoreScript = `
new() { name=$1; shift; openssl req -newkey rsa:2048 -nodes -subj /CN=$name -keyout $name.key "$@"; }
new ca -x509 -out ca.crt
new stranger -x509 -out stranger.crt
echo subjectAltName=IP:127.0.0.1 > extensions
for name in broker reader; do
	new $name | openssl x509 -req -CA ca.crt -CAkey ca.key -CAcreateserial -extfile extensions -out $name.crt
	cat $name.key $name.crt > $name.pem
done
openssl pkcs8 -topk8 -in reader.key -passout pass:hunter2-key -out pkcs8.key
openssl pkcs8 -topk8 -v1 PBE-SHA1-3DES -in reader.key -passout pass:hunter2-key -out pbes1.key
openssl rsa -traditional -aes256 -in reader.key -passout pass:hunter2-key -out pkcs1.key
openssl pkcs12 -export -in reader.pem -certfile ca.crt -name reader -passout pass:hunter2 -out openssl.p12
tool() { keytool -J-XX:TieredStopAtLevel=1 "$@" -noprompt -storetype $type -storepass hunter2; }
for type in jks pkcs12; do
	tool -importcert -file ca.crt -alias ca -keystore trust.$type
	cp trust.$type reader.$type
	tool -importkeystore -srckeystore openssl.p12 -srcstorepass hunter2 -srcalias reader \
		-destkeystore reader.$type -destkeypass hunter2-key
done`

// securedCluster writes the key stores to a new working directory. Its user "reader" has only Read and
// Describe on the topic orders, "viewer" has only Describe, and "nobody" has no ACL.
func securedCluster(t *testing.T) *servertest.Cluster {
	t.Chdir(t.TempDir())
	servertest.Run(t, exec.Command("sh", "-ec", keyStoreScript))
	properties := map[string]string{
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users":           "User:ANONYMOUS",
		"ssl.keystore.type":     "PEM", "ssl.keystore.location": absolute(t, "broker.pem"),
		"ssl.truststore.type": "PEM", "ssl.truststore.location": absolute(t, "ca.crt"),
		"listener.name.mtls.ssl.client.auth":         "required",
		"listener.name.sasl.sasl.enabled.mechanisms": "PLAIN",
		"sasl.enabled.mechanisms":                    "SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
	}
	for name, module := range map[string]string{
		"sasl.plain": "plain.PlainLoginModule required " +
			"user_reader=hunter2 user_viewer=hunter2 user_nobody=hunter2;",
		"both.scram-sha-256": "scram.ScramLoginModule required;",
		"both.scram-sha-512": "scram.ScramLoginModule required;",
		"both.oauthbearer":   "oauthbearer.OAuthBearerLoginModule required;",
	} {
		properties["listener.name."+name+".sasl.jaas.config"] = "org.apache.kafka.common.security." + module
	}
	c := servertest.Kafka(t, servertest.KafkaOptions{Properties: properties, Listeners: map[string]servertest.Listener{
		"TLS": {Protocol: "SSL"}, "MTLS": {Protocol: "SSL"},
		"SASL": {Protocol: "SASL_PLAINTEXT"}, "BOTH": {Protocol: "SASL_SSL"},
		"DOCKER": {Protocol: "PLAINTEXT", Advertised: "127.0.0.1:1"},
	}})
	for _, mechanism := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		altered, err := c.Admin.AlterUserSCRAMs(t.Context(), nil,
			[]kadm.UpsertSCRAM{{User: "reader", Mechanism: mechanism, Iterations: 4096, Password: "hunter2"}})
		assert.NilError(t, cmp.Or(err, altered.Error()))
	}
	for _, acl := range []*kadm.ACLBuilder{
		kadm.NewACLs().Allow("User:reader", "User:CN=reader").Operations(kadm.OpRead, kadm.OpDescribe),
		kadm.NewACLs().Allow("User:viewer").Operations(kadm.OpDescribe),
	} {
		_, err := c.Admin.CreateACLs(t.Context(), acl.Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral))
		assert.NilError(t, err)
	}
	// The broker applies metadata in order, so the users and ACLs exist once the topic does.
	c.CreateTopic(t, "orders", 3, 1)
	c.Produce(t, "franz-go", "orders", strings.Fields(strings.Repeat("a b c ", 41)))
	return c
}

// issueToken returns an unsigned JWT, which the broker's default validator accepts. Its errors repeat the secret.
func issueToken(w http.ResponseWriter, r *http.Request) {
	if r.FormValue("client_secret") != "hunter2" || r.FormValue("grant_type") != "client_credentials" {
		http.Error(w, r.Form.Encode(), http.StatusUnauthorized)
		return
	}
	expiry := time.Now().Unix() + 3600
	if r.FormValue("scope") == "expired" {
		expiry = 1
	}
	encode := base64.RawURLEncoding.EncodeToString
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"access_token":"%s.%s."}`, encode([]byte(`{"alg":"none"}`)),
		encode(fmt.Appendf(nil, `{"sub":%q,"exp":%d}`, r.FormValue("client_id"), expiry)))
}

func TestKafkaSecurity(t *testing.T) {
	cluster := securedCluster(t)
	cluster.Listeners["CLOSED"] = "127.0.0.1:1"
	cluster.Listeners["LOCALHOST"] = strings.Replace(cluster.Listeners["TLS"], "127.0.0.1", "localhost", 1)
	provider := httptest.NewServer(http.HandlerFunc(issueToken))
	defer provider.Close()
	inline := func(name, file string) string {
		return name + "=" + strings.ReplaceAll(strings.TrimSpace(readText(t, file)), "\n", " \\\n  ") + "\n"
	}
	const ca, jaas = "ssl.ca.location=ca.crt\n", "sasl.jaas.config=org.apache.kafka.common.security."
	for name, text := range map[string]string{
		"none": "",
		"tls":  ca + "security.protocol=SSL",
		"pem":  ca + "security.protocol=ssl\nssl.certificate.location=reader.crt\nssl.key.password=hunter2-key",
		"inline": inline("ssl.truststore.certificates", "ca.crt") + inline("ssl.keystore.key", "pkcs8.key") +
			inline("ssl.keystore.certificate.chain", "reader.crt") +
			"security.protocol=SSL\nssl.keystore.type=PEM\nssl.key.password=hunter2-key",
		"jks": "security.protocol=SSL\nssl.truststore.location=trust.jks\nssl.truststore.password=hunter2\n" +
			"ssl.keystore.location=reader.jks\nssl.keystore.password=hunter2\nssl.key.password=hunter2-key",
		"plain": "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=reader\nsasl.password=hunter2",
		"scram": ca + "security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n" +
			jaas + `scram.ScramLoginModule required username="reader" password="hunter2";`,
		"oauth": ca + "security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\n" +
			"sasl.oauthbearer.token.endpoint.url=" + provider.URL + "\n" +
			jaas + `oauthbearer.OAuthBearerLoginModule required clientId="reader" clientSecret="hunter2";`,
	} {
		writeFile(t, name, text)
	}
	// Each line has a listener, a properties file and overrides.
	arguments := func(line string) []string {
		fields := strings.Fields(line)
		args := []string{"scan", "orders", "-b", cluster.Listeners[fields[0]], "--command-config", fields[1]}
		for _, override := range fields[2:] {
			args = append(args, "-X", override)
		}
		return args
	}
	const scanned = "123 records"
	secrets := regexp.MustCompile(`hunter2|eyJhbGci|MII[BCEF]`) // a password, a JWT or a key
	check := func(t *testing.T, want string, args ...string) string {
		var out strings.Builder
		writeFile(t, "profile.json", "")
		code := run(t.Context(), append(args, "-o", "profile.json", "--verbose"), nil, &out, &out)
		if (code == exitOK) != (want == scanned) || !strings.Contains(out.String(), want) {
			t.Errorf("exit code %d, want %q in:\n%s", code, want, &out)
		}
		assert.Equal(t, secrets.FindString(out.String()+readText(t, "profile.json")), "")
		return out.String()
	}
	for _, c := range [][2]string{
		{"TLS tls", scanned},
		{"LOCALHOST tls ssl.endpoint.identification.algorithm=", scanned},
		{"MTLS tls ssl.keystore.location=reader.pem", scanned},
		{"MTLS pem ssl.key.location=reader.key", scanned},
		{"MTLS pem ssl.key.location=pkcs8.key", scanned},
		{"MTLS pem ssl.key.location=pkcs1.key", scanned},
		{"MTLS inline", scanned},
		{"MTLS jks", scanned},
		{"MTLS jks ssl.truststore.password=", scanned},
		{"MTLS jks ssl.keystore.location=reader.pkcs12 ssl.truststore.location=trust.pkcs12", scanned},
		{"MTLS jks ssl.keystore.location=openssl.p12 ssl.truststore.location=reader.pkcs12", scanned},
		{"SASL plain", scanned},
		{"BOTH scram", scanned},
		{"BOTH scram sasl.mechanism=SCRAM-SHA-256", scanned},
		{"BOTH oauth", scanned},

		{"CLOSED none", "connection refused"},
		{"TLS tls ssl.ca.location=stranger.crt", "unknown CA"},
		{"LOCALHOST tls", "another host name"},
		{"TLS none", "seems to require TLS"},
		{"PLAINTEXT tls", "-X security.protocol=PLAINTEXT"},
		{"SASL scram", "-X security.protocol=SASL_PLAINTEXT"},
		{"BOTH plain", "-X security.protocol=SASL_SSL"},
		{"MTLS tls", "client certificate is missing"},
		{"MTLS tls ssl.certificate.location=stranger.crt ssl.key.location=stranger.key", "was rejected"},
		{"MTLS pem ssl.key.location=stranger.key", "does not match"},
		{"MTLS pem ssl.key.location=pbes1.key", "openssl pkcs8"},
		{"MTLS inline ssl.key.password=hunter2x", "check ssl.key.password"},
		{"MTLS jks ssl.key.password=hunter2x", "check ssl.key.password"},
		{"MTLS jks ssl.truststore.password=hunter2x", "check ssl.truststore.password"},
		{"MTLS jks ssl.keystore.location=openssl.p12 ssl.keystore.password=hunter2x", "check ssl.keystore.password"},
		{"SASL none", "seems to require SASL"},
		{"BOTH tls", "-X security.protocol=SASL_SSL"},
		{"PLAINTEXT plain", "does not use SASL"},
		{"SASL plain sasl.mechanism=SCRAM-SHA-256", "SCRAM-SHA-256 is not enabled"},
		{"SASL plain sasl.password=hunter2x", "PLAIN authentication failed"},
		{"BOTH scram sasl.password=hunter2x", "SCRAM-SHA-512 authentication failed"},
		{"BOTH oauth sasl.oauthbearer.scope=expired", "OAUTHBEARER authentication failed"},
		{"BOTH oauth sasl.oauthbearer.client.secret=hunter2x", "OAuth token: HTTP status 401"},
		{"SASL plain sasl.username=viewer", "not authorised to read"},
	} {
		t.Run(c[0], func(t *testing.T) { check(t, c[1], arguments(c[0])...) })
	}
	t.Run("environment", func(t *testing.T) {
		t.Setenv("KAFKA_BOOTSTRAP_SERVERS", cluster.Listeners["MTLS"])
		t.Setenv("KAFKA_SSL_KEY_PEM", readText(t, "pkcs8.key"))
		check(t, scanned, "scan", "orders", "--command-config", "pem")
	})
	t.Run("review", func(t *testing.T) { // The report has the command line, and is meant to be shared.
		page := shell(t, "", "keyspread plan kafka://"+cluster.Listeners["SASL"]+"/orders --command-config plain "+
			"-X sasl.password=hunter2 --rate 10/s --consumer-rate 100/s --format html")
		assert.Check(t, strings.Contains(page, scanned) && strings.Contains(page, "Keep 3 partitions"))
		assert.Equal(t, secrets.FindString(page), "")
	})
	t.Run("advertised listener", func(t *testing.T) {
		check(t, `"127.0.0.1:1": this advertised listener`, append(arguments("DOCKER none"), "--timeout", "5s")...)
	})
	t.Run("unknown topic", func(t *testing.T) {
		check(t, `did you mean "orders"?`, "scan", "order", "-b", cluster.Addr)
	})
	t.Run("group ACL", func(t *testing.T) {
		check(t, `Describe on group "billing"`, append(arguments("SASL plain"), "--group", "billing")...)
	})
	t.Run("the advised ACL works", func(t *testing.T) {
		args := arguments("SASL plain sasl.username=nobody")
		_, advice, _ := strings.Cut(check(t, "not authorised to read", args...), "kafka-acls.sh")
		advice = strings.Replace(advice, cluster.Listeners["SASL"], cluster.Addr, 1) // the administrator's listener
		writeFile(t, "admin.properties", "")
		tool := servertest.Java(t, "org.apache.kafka.tools.AclCommand").Args
		servertest.Run(t, exec.Command("sh", append([]string{"-c", `"$@"` + advice, "sh"}, tool...)...))
		servertest.Eventually(t, func() error {
			if code := run(t.Context(), args, nil, io.Discard, io.Discard); code != exitOK {
				return fmt.Errorf("exit code %d", code)
			}
			return nil
		})
	})
}
