package kafka_test

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
)

// secret is part of every password in these tests.
const secret = "hunter2"

func writeFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "client.properties")
	assert.NilError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func load(t *testing.T, overrides ...string) *kafka.Config {
	t.Helper()
	c, err := kafka.LoadConfig("", overrides, nil)
	assert.NilError(t, err)
	return c
}

// checkError expects no error if want is "".
func checkError(t *testing.T, err error, want string) {
	t.Helper()
	text := fmt.Sprint(err)
	if (err == nil) != (want == "") || !strings.Contains(text, want) || strings.Contains(text, secret) {
		t.Errorf("got error %q, want %q and no secret", text, want)
	}
}

func TestLoadConfig(t *testing.T) {
	file := writeFile(t, "\ufeff"+strings.ReplaceAll(`security.protocol = sasl_ssl
acks=all
client.id=file
sasl.mechanisms: plain
ssl.truststore.type=JKS
ssl.truststore.location=file.jks
ssl.endpoint.identification.algorithm=
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
  username='file' extension_a=1 extension_b='2' \
  password="hunter2 \\" scope='ü'; ${x}";`, "\n", "\r\n"))
	c, err := kafka.LoadConfig(file, []string{"sasl.username=flag", "ssl.ca.location=flag.pem"}, []string{
		"KAFKA_PORT=tcp://10.0.0.1:9092", "KAFKA_OPTS=-Xmx1g", "KAFKA_SSL_CLIENT_AUTH=required", "ISOLATION_LEVEL=x",
		"KAFKA_CLIENT_ID=env", "KAFKA_BOOTSTRAP_SERVERS=env:9092",
	})
	assert.NilError(t, err)
	for name, want := range map[string]string{
		"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "acks": "", "isolation.level": "",
		"bootstrap.servers": "env:9092", "client.id": "file", "sasl.username": "flag",
		"sasl.password": `hunter2 " scope='ü'; ${x}`, "sasl.oauthbearer.extensions": "a=1,b=2",
		"ssl.truststore.location": "flag.pem", "ssl.endpoint.identification.algorithm": "none",
	} {
		assert.Equal(t, c.Get(name), want, name)
	}
	printed := fmt.Sprintf("%v %#v %s %+v", c, *c, c, struct{ c kafka.Config }{*c})
	assert.Assert(t, !strings.Contains(printed, secret), printed)
}

func TestConfigErrors(t *testing.T) {
	for text, want := range map[string]string{
		"sasl.pasword=hunter2":                              "did you mean sasl.password?",
		"ssl.crl.location=crl.pem":                          `unsupported property "ssl.crl.location"`,
		"sasl.mechanism=GSSAPI":                             `unsupported value "GSSAPI"`,
		"sasl.mechanism=PLAIN sasl.password=hunter2":        "unsupported value",
		"sasl.login.callback.handler.class=com.acme.Vault":  "unsupported value",
		"a=b\nsasl.password=hunter2\\user":                  "line 2: invalid syntax",
		`sasl.jaas.config=M required password="hunter2;`:    "sasl.jaas.config: invalid syntax",
		`sasl.jaas.config=M required awsRoleArn="hunter2";`: `unsupported option "awsRoleArn"`,
		"config.providers=env\nsasl.password=${env:P}":      "set $KAFKA_SASL_PASSWORD",
	} {
		_, err := kafka.LoadConfig(writeFile(t, text), nil, nil)
		checkError(t, err, want)
	}
	for override, want := range map[string]string{
		"hunter2": "not key=value", "sasl.password:hunter2==": "not key=value", "clent.id=a": "did you mean client.id?",
	} {
		_, err := kafka.LoadConfig("", []string{override}, nil)
		checkError(t, err, want)
	}
}

func certificatePEM(server *httptest.Server) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
}

func TestRegistry(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		if user+":"+password != "me:hunter2" && r.Header.Get("Authorization") != "Bearer hunter2" {
			http.Error(w, "denied", http.StatusUnauthorized)
		}
		fmt.Fprint(w, "[]")
	}))
	defer server.Close()
	host := server.Listener.Addr().String()
	for overrides, want := range map[string]string{
		"":                                "denied",
		"basic.auth.user.info=me:hunter2": "",
		"basic.auth.user.info=hunter2":    "no colon",
		"schema.registry.bearer.auth.token=hunter2":          "",
		"schema.registry.url=https://me:hunter2@" + host:     "",
		"schema.registry.url=https://me:hunter2@127.0.0.1:1": "refused",
		"schema.registry.url=https://me:1/hunter2@" + host:   "write https://HOST:PORT",
		"schema.registry.url=https://me:hunter2%@" + host:    "write https://HOST:PORT",

		"basic.auth.credentials.source=SASL_INHERIT sasl.username=me sasl.password=hunter2": "",
	} {
		base := []string{"schema.registry.url=" + server.URL, "schema.registry.ssl.ca.pem=" + certificatePEM(server)}
		opts, err := load(t, append(base, strings.Fields(overrides)...)...).Registry()
		if err == nil {
			client, _ := sr.NewClient(opts...)
			_, err = client.Subjects(t.Context())
		}
		checkError(t, err, want)
	}
}
