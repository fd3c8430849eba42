package kafka_test

import (
	"context"
	"net"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
)

func fake(t *testing.T, opts ...kfake.Opt) (*kfake.Cluster, string) {
	cluster, err := kfake.NewCluster(append(opts, kfake.NumBrokers(1), kfake.SeedTopics(2, "orders"))...)
	assert.NilError(t, err)
	t.Cleanup(cluster.Close)
	return cluster, cluster.ListenAddrs()[0]
}

func connect(t *testing.T, addr string, overrides ...string) (*kafka.Client, error) {
	client, err := kafka.Connect(t.Context(), load(t, overrides...), addr, time.Minute)
	if err == nil {
		t.Cleanup(client.Close)
	}
	return client, err
}

func TestBootstrap(t *testing.T) {
	_, addr := fake(t)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NilError(t, err)
	defer silent.Close()
	for bootstrap, want := range map[string]string{
		"": "use -b HOST:PORT", "me:hunter2@host:9092": "use -b HOST:PORT", "127.0.0.1:1": "connection refused",
		silent.Addr().String() + ",127.0.0.1:1, PLAINTEXT://" + addr: "",
	} {
		_, err := connect(t, bootstrap)
		checkError(t, err, want)
	}
	_, err = kafka.Connect(t.Context(), load(t), silent.Addr().String(), 50*time.Millisecond)
	checkError(t, err, "no answer in time")

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = kafka.Connect(ctx, load(t), addr, time.Minute)
	assert.Equal(t, err, context.Canceled)
}

// TestKafkaSecurity in cmd/keyspread covers the key stores, and how a real broker rejects a client.
func TestSecurity(t *testing.T) {
	server := httptest.NewTLSServer(nil) // Its certificate is valid for 127.0.0.1, but not for localhost.
	server.Close()
	_, addr := fake(t, kfake.TLS(server.TLS), kfake.EnableSASL(), kfake.Superuser("SCRAM-SHA-512", "me", secret))
	localhost := "bootstrap.servers=" + strings.Replace(addr, "127.0.0.1", "localhost", 1)
	plain, hashed := t.TempDir(), t.TempDir()
	assert.NilError(t, os.WriteFile(plain+"/ca.pem", []byte(certificatePEM(server)), 0o600))
	assert.NilError(t, os.WriteFile(hashed+"/1a2b3c4d.1", []byte(certificatePEM(server)), 0o600))
	assert.NilError(t, os.WriteFile(hashed+"/1a2b3c4d.0", []byte("damaged"), 0o600))
	for overrides, want := range map[string]string{
		"ssl.ca.location=" + hashed:         "",
		"ssl.ca.location=" + plain:          "openssl rehash",
		"ssl.truststore.location=" + hashed: "give the path of a file",
		"ssl.ca.location=probe":             "unknown CA",

		"":        "",
		localhost: "another host name",
		localhost + " ssl.endpoint.identification.algorithm=": "",
		"ssl.ca.pem=": "unknown CA",
		"ssl.ca.pem= ssl.endpoint.identification.algorithm=":    "unknown CA",
		"ssl.ca.pem= enable.ssl.certificate.verification=false": "",
		"ssl.ca.location=missing.pem":                           `ssl.ca.location "missing.pem"`,
		"ssl.keystore.key=hunter2":                              "ssl.keystore.key: found no usable",
		"sasl.password=":                                        "set $KAFKA_SASL_PASSWORD",
		"sasl.mechanism=":                                       "sasl.mechanism is not set",
		"security.protocol=SASL_PLAINTEXT":                      "use -X security.protocol=SASL_SSL",
	} {
		_, err := connect(t, "", append([]string{
			"bootstrap.servers=127.0.0.1:1," + addr, "security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-512",
			"sasl.username=me", "sasl.password=hunter2", "ssl.ca.pem=" + certificatePEM(server),
		}, strings.Fields(overrides)...)...)
		checkError(t, err, want)
	}
}

func TestIAMSignsWithTheProfile(t *testing.T) {
	t.Setenv("AWS_REGION", "eu-west-1")
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", writeFile(t,
		"[good]\naws_access_key_id=AKID\naws_secret_access_key=hunter2\n[bad]\ncredential_process=echo hunter2\n"))
	cluster, addr := fake(t)
	cluster.Control(func(request kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		response := request.ResponseKind()
		if r, ok := request.(*kmsg.SASLAuthenticateRequest); ok {
			assert.Check(t, strings.Contains(string(r.SASLAuthBytes), `"x-amz-credential":"AKID/`))
			response.(*kmsg.SASLAuthenticateResponse).SASLAuthBytes = []byte(`{"version":"2020_10_22"}`)
			return response, nil, true
		}
		return response, nil, request.Key() == kmsg.SASLHandshake.Int16()
	})
	for profile, want := range map[string]string{"good": "", "bad": "credential_process", "none": "AWS credentials"} {
		_, err := connect(t, addr, "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=AWS_MSK_IAM",
			"sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required awsProfileName="+profile+";")
		checkError(t, err, want)
	}
}

func TestTopic(t *testing.T) {
	_, addr := fake(t, kfake.AllowAutoTopicCreation())
	client, err := connect(t, addr)
	assert.NilError(t, err)
	other, err := connect(t, addr)
	assert.NilError(t, err)
	for _, partitions := range []int{2, 3} {
		_, err = client.Topic(t.Context(), "order")
		checkError(t, err, `unknown topic "order"; did you mean "orders"?`)
		m, err := client.Topic(t.Context(), "orders")
		assert.NilError(t, err)
		assert.Equal(t, len(m.Topics["orders"].Partitions), partitions)
		_, err = kadm.NewClient(other.Client).CreatePartitions(t.Context(), 1, "orders")
		assert.NilError(t, err)
	}
}

func TestExplain(t *testing.T) {
	cluster, addr := fake(t)
	client, err := connect(t, addr)
	assert.NilError(t, err)
	for cause, want := range map[error]string{
		nil: "", context.Canceled: "context canceled", context.DeadlineExceeded: "--timeout 2m0s",
		&kadm.AuthError{Err: kerr.TopicAuthorizationFailed}:                        "--operation Read --topic orders",
		&kadm.ShardErrors{Errs: []kadm.ShardError{{Err: kerr.LeaderNotAvailable}}}: "has no leader",
	} {
		err := client.Explain(cause, "orders")
		checkError(t, err, want)
		assert.ErrorIs(t, err, cause)
		assert.Equal(t, client.Explain(err, "orders"), err)
	}

	cluster.Close()
	_, err = client.Broker(0).Request(t.Context(), kmsg.NewPtrFetchRequest())
	for _, err := range []error{err, context.DeadlineExceeded} {
		checkError(t, client.Explain(err, "orders"), addr+`": this advertised listener is unreachable`)
	}
}
