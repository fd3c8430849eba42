package kafka

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

var (
	jaasOption = regexp.MustCompile(`\s+([\w.]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([^\s"';]+))`)
	jaasEntry  = regexp.MustCompile(`^[\w.]+\s+\w+(?:` + jaasOption.String() + `)*\s*;?$`)
	jaasEscape = regexp.MustCompile(`\\(.)`)

	// jaasNames maps the options of the login modules to the keys of Config.settings.
	jaasNames = map[string]string{
		"username":       "sasl.username",
		"password":       "sasl.password",
		"clientId":       "sasl.oauthbearer.client.id",
		"clientSecret":   "sasl.oauthbearer.client.secret",
		"scope":          "sasl.oauthbearer.scope",
		"awsProfileName": "awsProfileName",
	}
)

// setJAAS stores each option as a property, so that a later source can override it.
func (c *Config) setJAAS(entry string) error {
	if entry != "" && !jaasEntry.MatchString(entry) {
		return errors.New("sasl.jaas.config: invalid syntax; write MODULE required username='…' password='…';")
	}
	var extensions []string
	for _, match := range jaasOption.FindAllStringSubmatch(entry, -1) {
		name, value := match[1], jaasEscape.ReplaceAllString(match[2]+match[3]+match[4], "$1")
		if extension, ok := strings.CutPrefix(name, "extension_"); ok {
			extensions = append(extensions, extension+"="+value)
			c.settings["sasl.oauthbearer.extensions"] = &setting{name, strings.Join(extensions, ",")}
		} else if key := jaasNames[name]; key != "" {
			c.settings[key] = &setting{name, value}
		} else if name != "serviceName" && name != "awsDebugCreds" {
			return fmt.Errorf("sasl.jaas.config: unsupported option %q; see keyspread guide connect", name)
		}
	}
	return nil
}

func (c *Config) require(names ...string) error {
	for _, name := range names {
		if c.Get(name) == "" {
			return fmt.Errorf("%s needs %s; set $KAFKA_%s", c.Get("sasl.mechanism"), name,
				strings.ToUpper(strings.ReplaceAll(name, ".", "_")))
		}
	}
	return nil
}

func (c *Config) sasl(ctx context.Context, timeout time.Duration) (sasl.Mechanism, error) {
	user, password := c.Get("sasl.username"), c.Get("sasl.password")
	missing := c.require("sasl.username", "sasl.password")
	switch c.Get("sasl.mechanism") {
	case "PLAIN":
		return plain.Auth{User: user, Pass: password}.AsMechanism(), missing
	case "SCRAM-SHA-256":
		return scram.Auth{User: user, Pass: password}.AsSha256Mechanism(), missing
	case "SCRAM-SHA-512":
		return scram.Auth{User: user, Pass: password}.AsSha512Mechanism(), missing
	case "OAUTHBEARER":
		return c.oauth(timeout)
	case "AWS_MSK_IAM":
		return c.iam(ctx, timeout)
	}
	return nil, errors.New("sasl.mechanism is not set;\nchoose from " + strings.Join(choices["sasl.mechanism"], ", "))
}

func (c *Config) oauth(timeout time.Duration) (sasl.Mechanism, error) {
	const prefix = "sasl.oauthbearer."
	if err := c.require(prefix+"token.endpoint.url", prefix+"client.id", prefix+"client.secret"); err != nil {
		return nil, err
	}
	if _, err := url.Parse(c.Get(prefix + "token.endpoint.url")); err != nil {
		return nil, errors.New(prefix + "token.endpoint.url is invalid; write https://HOST/PATH")
	}
	extensions := map[string]string{}
	for pair := range strings.SplitSeq(c.Get(prefix+"extensions"), ",") {
		if name, value, ok := strings.Cut(strings.TrimSpace(pair), "="); ok {
			extensions[name] = value
		}
	}
	grant := clientcredentials.Config{
		TokenURL: c.Get(prefix + "token.endpoint.url"), Scopes: strings.Fields(c.Get(prefix + "scope")),
		ClientID: c.Get(prefix + "client.id"), ClientSecret: c.Get(prefix + "client.secret"),
	}
	// The library makes up to two requests, to find out where the server expects the secret.
	client := &http.Client{Timeout: timeout / 2}
	tokens := grant.TokenSource(context.WithValue(context.Background(), oauth2.HTTPClient, client))
	return oauth.Oauth(func(context.Context) (oauth.Auth, error) {
		token, err := tokens.Token()
		if err == nil {
			return oauth.Auth{Token: token.AccessToken, Extensions: extensions}, nil
		}
		// The response body and the URL can contain secrets.
		if rejected, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
			err = fmt.Errorf("HTTP status %d", rejected.Response.StatusCode)
		} else if failed, ok := errors.AsType[*url.Error](err); ok {
			err = failed.Err
		}
		return oauth.Auth{}, explainf(err, "cannot get an OAuth token: %v;\n"+
			"check %stoken.endpoint.url and the client ID, secret and scope", err, prefix)
	}), nil
}

func (c *Config) iam(ctx context.Context, timeout time.Duration) (sasl.Mechanism, error) {
	const problem = "cannot get AWS credentials: %v;\nset $AWS_PROFILE, and check it with aws sts get-caller-identity"
	sdk, err := awsconfig.LoadDefaultConfig(ctx, awsconfig.WithSharedConfigProfile(c.Get("awsProfileName")))
	if err != nil {
		return nil, fmt.Errorf(problem, err)
	}
	return aws.ManagedStreamingIAM(func(ctx context.Context) (aws.Auth, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		keys, err := sdk.Credentials.Retrieve(ctx)
		if is[*processcreds.ProviderError](err) {
			err = errors.New("credential_process failed") // The SDK quotes the output of the process.
		}
		if err != nil {
			return aws.Auth{}, explainf(err, problem, err)
		}
		return aws.Auth{
			AccessKey: keys.AccessKeyID, SecretKey: keys.SecretAccessKey, SessionToken: keys.SessionToken,
		}, nil
	}), nil
}
