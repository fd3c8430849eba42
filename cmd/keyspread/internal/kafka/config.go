package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/magiconair/properties"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/textfile"
)

const registryPrefix = "schema.registry."

// Each line lists the names of one property. The code uses the first.
const propertyNames = `bootstrap.servers metadata.broker.list
client.id
isolation.level
security.protocol
ssl.truststore.location ssl.truststore.certificates ssl.ca.location ssl.ca.pem
ssl.truststore.password
ssl.keystore.location ssl.keystore.key ssl.key.location ssl.key.pem
ssl.keystore.password
ssl.key.password
ssl.certificate.location ssl.certificate.pem ssl.keystore.certificate.chain
ssl.enabled.protocols
ssl.endpoint.identification.algorithm
enable.ssl.certificate.verification
sasl.mechanism sasl.mechanisms
sasl.jaas.config
sasl.username
sasl.password
sasl.login.callback.handler.class
sasl.client.callback.handler.class
sasl.oauthbearer.token.endpoint.url
sasl.oauthbearer.client.id sasl.oauthbearer.client.credentials.client.id
sasl.oauthbearer.client.secret sasl.oauthbearer.client.credentials.client.secret
sasl.oauthbearer.scope
sasl.oauthbearer.extensions
schema.registry.url
basic.auth.user.info schema.registry.basic.auth.user.info
basic.auth.credentials.source schema.registry.basic.auth.credentials.source
bearer.auth.token schema.registry.bearer.auth.token
bearer.auth.credentials.source schema.registry.bearer.auth.credentials.source`

// canonical maps every name of a property to its first name.
var canonical = func() map[string]string {
	m := map[string]string{}
	for line := range strings.Lines(propertyNames) {
		names := strings.Fields(line)
		for _, name := range names {
			m[name] = names[0]
			if strings.Contains(name, "ssl.") {
				m[registryPrefix+name] = registryPrefix + names[0]
			}
		}
	}
	return m
}()

// choices lists the valid values of some properties. The input may differ in case.
var choices = map[string][]string{
	"isolation.level":                       {"read_committed", "read_uncommitted"},
	"security.protocol":                     {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"},
	"ssl.endpoint.identification.algorithm": {"https", "none"},
	"enable.ssl.certificate.verification":   {"true", "false"},
	"basic.auth.credentials.source":         {"URL", "USER_INFO", "SASL_INHERIT"},
	"bearer.auth.credentials.source":        {"STATIC_TOKEN"},

	"sasl.mechanism":                     {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "AWS_MSK_IAM"},
	"sasl.client.callback.handler.class": {"software.amazon.msk.auth.iam.IAMClientCallbackHandler"},
	"sasl.login.callback.handler.class": {
		"org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler",
		"org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerLoginCallbackHandler",
	},
}

var (
	validName    = regexp.MustCompile(`^[a-z][a-z0-9._-]*$`)
	securityName = regexp.MustCompile(`^(schema\.registry\.)?(ssl|sasl|security|basic\.auth|bearer\.auth)\.`)
	// These security properties change neither the client's identity nor whom it trusts.
	ignoredName = regexp.MustCompile(`^(schema\.registry\.)?ssl\.(protocol|(key|trust)(store\.type|manager\..*))$|` +
		`^sasl\.(kerberos\..*|login\.(refresh|retry|connect|read)\..*|oauthbearer\.method)$`)
)

// A Config holds client properties. The zero value connects in plaintext. Printing it shows no values.
type Config struct {
	settings map[string]*setting // With pointers, fmt prints addresses even where it cannot call Format.
}

// A setting keeps the name that the user wrote, for errors.
type setting struct{ name, value string }

// Format prints the names of the properties that are set.
func (c Config) Format(f fmt.State, _ rune) { fmt.Fprint(f, slices.Sorted(maps.Keys(c.settings))) }

// LoadConfig reads properties with the names of the Java client or librdkafka. In rising priority, they are from:
//   - environ, as from [os.Environ], in which KAFKA_SASL_PASSWORD sets sasl.password;
//   - a Java properties file, unless file is "";
//   - overrides of the form key=value.
//
// An unknown override is an error, and so is an unsupported security property in the file. Other
// unknown properties and variables are ignored. Errors contain no secrets.
func LoadConfig(file string, overrides, environ []string) (*Config, error) {
	c := &Config{settings: map[string]*setting{}}
	for _, entry := range slices.Sorted(slices.Values(environ)) {
		variable, value, _ := strings.Cut(entry, "=")
		name, ok := strings.CutPrefix(variable, "KAFKA_")
		name = strings.ToLower(strings.ReplaceAll(name, "_", "."))
		if !ok || value == "" || canonical[name] == "" {
			continue
		}
		if err := c.set(name, value); err != nil {
			return nil, fmt.Errorf("$%s: %w", variable, err)
		}
	}
	if file != "" {
		data, err := textfile.ReadFile(file)
		if err != nil {
			return nil, err
		}
		if err := c.setFile(data); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
	}
	for i, override := range overrides {
		name, value, ok := strings.Cut(override, "=")
		if !ok || !validName.MatchString(name) {
			return nil, fmt.Errorf("-X number %d is not key=value; write it like -X security.protocol=SSL", i+1)
		}
		if err := c.set(name, value); err != nil {
			return nil, fmt.Errorf("-X: %w", err)
		}
	}
	return c, nil
}

func (c *Config) setFile(data []byte) error {
	loader := properties.Loader{Encoding: properties.UTF8, DisableExpansion: true}
	if !utf8.Valid(data) {
		loader.Encoding = properties.ISO_8859_1
	}
	p, err := loader.LoadBytes([]byte(strings.ReplaceAll(string(data), "\r\n", "\n") + "\n"))
	if err != nil {
		// The rest of the message can quote the file.
		line := strings.ToLower(regexp.MustCompile(`Line \d+: `).FindString(err.Error()))
		return fmt.Errorf(`%sinvalid syntax; write key=value, and \\ for a backslash`, line)
	}
	_, providers := p.Get("config.providers")
	for _, name := range p.Keys() {
		value, _ := p.Get(name)
		if canonical[name] == "" && (value == "" || !securityName.MatchString(name)) {
			continue
		}
		if providers && strings.Contains(value, "${") {
			return fmt.Errorf("%s: config.providers is not supported; remove the line and set $KAFKA_%s",
				name, strings.ToUpper(strings.ReplaceAll(name, ".", "_")))
		}
		if err := c.set(name, value); err != nil {
			return err
		}
	}
	return nil
}

func (c *Config) set(name, value string) error {
	key, value := canonical[name], strings.TrimSpace(value)
	switch {
	case ignoredName.MatchString(name):
		return nil
	case key == "":
		return fmt.Errorf("unsupported property %q; %s", name,
			config.SuggestOr(name, slices.Sorted(maps.Keys(canonical)), "remove it, or see keyspread guide connect"))
	case key == "sasl.jaas.config":
		return c.setJAAS(value)
	case value == "" && strings.HasSuffix(key, ".identification.algorithm"):
		value = "none"
	}
	if valid := choices[strings.TrimPrefix(key, registryPrefix)]; valid != nil && value != "" {
		i := slices.IndexFunc(valid, func(s string) bool { return strings.EqualFold(s, value) })
		if i < 0 {
			// A missing line break can append a secret to the value.
			shown := regexp.MustCompile(`(?s)[^\w.-].*`).ReplaceAllString(value, "…")
			return fmt.Errorf("%s: unsupported value %q;\nchoose from %s", name, shown, strings.Join(valid, ", "))
		}
		value = valid[i]
	}
	c.settings[key] = &setting{name, value}
	return nil
}

// Get returns the value of a property under any of its names, or "" if it is not set. The value can be secret.
func (c *Config) Get(name string) string {
	if s := c.settings[cmp.Or(canonical[name], name)]; s != nil {
		return s.value
	}
	return ""
}

// Registry returns the URLs, credentials and TLS options of a Schema Registry client, or nil without
// schema.registry.url. TLS uses the schema.registry.ssl.* properties.
func (c *Config) Registry() ([]sr.ClientOpt, error) {
	if c.Get("schema.registry.url") == "" {
		return nil, nil
	}
	info := c.Get("basic.auth.user.info")
	if c.Get("basic.auth.credentials.source") == "SASL_INHERIT" {
		info = c.Get("sasl.username") + ":" + c.Get("sasl.password")
	}
	var urls []string
	for text := range strings.SplitSeq(c.Get("schema.registry.url"), ",") {
		u, err := url.Parse(strings.TrimSpace(text))
		// An unescaped password can also parse as a port followed by a path, query or fragment.
		if err != nil || u.Scheme != "http" && u.Scheme != "https" ||
			strings.Contains(u.Opaque+u.Path, "@") || strings.ContainsAny(text, "?#") {
			return nil, errors.New("schema.registry.url: write https://HOST:PORT, " +
				"with any USER:PASSWORD in basic.auth.user.info")
		}
		if u.User != nil {
			password, _ := u.User.Password()
			info = cmp.Or(info, u.User.Username()+":"+password)
			u.User = nil
		}
		urls = append(urls, strings.TrimSuffix(u.String(), "/"))
	}
	tlsConfig, err := c.tls(registryPrefix)
	if err != nil {
		return nil, err
	}
	opts := []sr.ClientOpt{sr.URLs(urls...), sr.DialTLSConfig(tlsConfig)}
	if token := c.Get("bearer.auth.token"); token != "" {
		opts = append(opts, sr.BearerToken(token))
	} else if user, password, ok := strings.Cut(info, ":"); ok {
		opts = append(opts, sr.BasicAuth(user, password))
	} else if info != "" {
		return nil, errors.New("basic.auth.user.info has no colon; write USER:PASSWORD")
	}
	return opts, nil
}
