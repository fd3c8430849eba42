package kafka

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/sha1"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/textfile"
)

// tls builds the configuration from the ssl.* properties after a prefix.
func (c *Config) tls(prefix string) (*tls.Config, error) {
	ssl := prefix + "ssl."
	trusted, trustErr := c.store(ssl+"truststore.location", ssl+"truststore.password", "")
	identity, keyErr := c.store(ssl+"keystore.location", ssl+"keystore.password", ssl+"key.password")
	chain, chainErr := c.store(ssl+"certificate.location", ssl+"keystore.password", "")
	if err := cmp.Or(trustErr, keyErr, chainErr); err != nil {
		return nil, err
	}
	t := new(tls.Config)
	if trusted != nil {
		t.RootCAs = x509.NewCertPool()
		t.RootCAs.AppendCertsFromPEM(trusted)
	}
	if both := slices.Concat(chain, identity); len(both) > 0 {
		pair, err := tls.X509KeyPair(both, both)
		if err != nil {
			return nil, fmt.Errorf("the client needs a certificate and its private key: %w;\n"+
				"set %skeystore.location, or both %[2]scertificate.location and %[2]skey.location", err, ssl)
		}
		t.Certificates = []tls.Certificate{pair}
	}
	if c.Get(ssl+"enabled.protocols") == "TLSv1.3" {
		t.MinVersion = tls.VersionTLS13
	}
	if c.Get(prefix+"enable.ssl.certificate.verification") == "false" {
		t.InsecureSkipVerify = true
	} else if c.Get(ssl+"endpoint.identification.algorithm") == "none" {
		// crypto/tls cannot skip only the host name, so verify the chain here.
		t.InsecureSkipVerify = true
		t.VerifyConnection = func(state tls.ConnectionState) error {
			options := x509.VerifyOptions{Roots: t.RootCAs, Intermediates: x509.NewCertPool()}
			for _, certificate := range state.PeerCertificates[1:] {
				options.Intermediates.AddCert(certificate)
			}
			_, err := state.PeerCertificates[0].Verify(options)
			return err
		}
	}
	return t, nil
}

// store converts the PEM, JKS or PKCS#12 data of a property to unencrypted PEM. All arguments are property
// names. Without keyPassword, it reads only certificates.
func (c *Config) store(name, password, keyPassword string) (out []byte, err error) {
	value := c.Get(name)
	if value == "" {
		return nil, nil
	}
	place, data := c.settings[name].name, []byte(value)
	if strings.HasSuffix(place, "ssl.ca.location") {
		if value == "probe" { // librdkafka then looks for the CAs of the system.
			return nil, nil
		}
		if info, err := os.Stat(value); err == nil && info.IsDir() {
			return readCADirectory(place, value)
		}
	}
	if strings.HasSuffix(place, ".location") && !pemBoundary.Match(data) {
		if len(value) < 256 { // A longer value may be a key in base64.
			place += fmt.Sprintf(" %q", value)
		}
		if data, err = textfile.ReadFile(value); err != nil {
			return nil, fmt.Errorf("%s: %w; give the path of a file", place, errors.Unwrap(err))
		}
	}
	s := store{password: c.Get(password), withKey: keyPassword != ""}
	s.keyPassword = []byte(cmp.Or(c.Get(keyPassword), s.password))
	switch {
	case pemBoundary.Match(data):
		err = s.readPEM(data)
	case bytes.HasPrefix(data, []byte{0xfe, 0xed, 0xfe, 0xed}):
		err = s.readJKS(data)
	default:
		err = s.readPKCS12(data)
	}
	switch {
	case errors.Is(err, errKeyCipher):
		return nil, fmt.Errorf("%s: %w;\nconvert it with openssl pkcs8 -topk8 -v2 aes256 -in OLD -out NEW", place, err)
	case errors.Is(err, errKeyPassword):
		return nil, fmt.Errorf("%s: %w; check %s", place, err, keyPassword)
	case errors.Is(err, pkcs12.ErrIncorrectPassword):
		return nil, fmt.Errorf("%s: wrong password; check %s", place, password)
	case err != nil || s.pem == nil:
		return nil, fmt.Errorf("%s: found no usable certificate or key; use PEM, PKCS#12 or JKS", place)
	}
	return s.pem, nil
}

// hashedName matches the files that OpenSSL, and so librdkafka, trusts in a directory.
var hashedName = regexp.MustCompile(`^[0-9a-f]{8}\.\d+$`)

// readCADirectory returns the certificates of a directory as PEM. Like OpenSSL, it skips what it cannot read, such as
// the link to a CA that was removed.
func readCADirectory(property, directory string) ([]byte, error) {
	entries, err := os.ReadDir(directory)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", property, err)
	}
	var s store
	for _, entry := range entries {
		if !hashedName.MatchString(entry.Name()) {
			continue
		}
		if data, err := textfile.ReadFile(filepath.Join(directory, entry.Name())); err == nil {
			_ = s.readPEM(data) // Only a key can fail, and this store skips keys.
		}
	}
	if s.pem == nil {
		return nil, fmt.Errorf("%s %q: the directory has no certificate with a hashed name, such as 1a2b3c4d.0;\n"+
			"run openssl rehash on it, or give the path of a file", property, directory)
	}
	return s.pem, nil
}

var (
	errKeyPassword = errors.New("cannot decrypt the private key")
	errKeyCipher   = errors.New("the private key has an unsupported cipher")
	pemBoundary    = regexp.MustCompile(`\s*(-----(BEGIN|END) [A-Z0-9 ]+-----)\s*`)
)

// A store collects the entries of a key store or trust store.
type store struct {
	password    string
	keyPassword []byte
	withKey     bool
	pem         []byte
}

func (s *store) add(kind string, der []byte) {
	s.pem = append(s.pem, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})...)
}

func (s *store) addKey(key any) error {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	s.add("PRIVATE KEY", der)
	return err
}

func (s *store) readPEM(data []byte) error {
	// The continuation lines of a properties file lose their line breaks.
	data = pemBoundary.ReplaceAll(data, []byte("\n$1\n"))
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		switch {
		case block.Type != "CERTIFICATE" && !s.withKey:
		case block.Type == "ENCRYPTED PRIVATE KEY":
			key, err := pkcs8.ParsePKCS8PrivateKey(block.Bytes, s.keyPassword)
			if err != nil && strings.Contains(err.Error(), "supported") {
				return errKeyCipher
			}
			if err != nil || s.addKey(key) != nil {
				return errKeyPassword
			}
		case block.Headers["DEK-Info"] != "":
			//lint:ignore SA1019 OpenSSL 1 writes this format, and the file is the user's own.
			der, err := x509.DecryptPEMBlock(block, s.keyPassword)
			if err != nil {
				return errKeyPassword
			}
			s.add(block.Type, der)
		default:
			s.add(block.Type, block.Bytes)
		}
	}
	return nil
}

func (s *store) readJKS(data []byte) error {
	// Java skips the integrity check without a password. The library cannot, so it gets the digest for an empty one.
	if body := len(data) - sha1.Size; s.password == "" && body > 0 {
		const whitener = "Mighty Aphrodite" // JKS hashes this between the password and the entries.
		digest := sha1.Sum(slices.Concat([]byte(whitener), data[:body]))
		data = slices.Concat(data[:body], digest[:])
	}
	jks := keystore.New(keystore.WithOrderedAliases())
	if err := jks.Load(bytes.NewReader(data), []byte(s.password)); err != nil && strings.Contains(err.Error(), "invalid digest") {
		return pkcs12.ErrIncorrectPassword
	} else if err != nil {
		return err
	}
	for _, alias := range jks.Aliases() {
		if s.withKey && jks.IsPrivateKeyEntry(alias) {
			entry, err := jks.GetPrivateKeyEntry(alias, s.keyPassword)
			if err != nil {
				return errKeyPassword
			}
			s.add("PRIVATE KEY", entry.PrivateKey)
			for _, certificate := range entry.CertificateChain {
				s.add("CERTIFICATE", certificate.Content)
			}
			break
		}
		if entry, err := jks.GetTrustedCertificateEntry(alias); err == nil && !s.withKey {
			s.add("CERTIFICATE", entry.Certificate.Content)
		}
	}
	return nil
}

func (s *store) readPKCS12(data []byte) error {
	key, first, certificates, err := pkcs12.DecodeChain(data, s.password)
	certificates = append(certificates, first)
	if !s.withKey {
		if err != nil {
			certificates, err = pkcs12.DecodeTrustStore(data, s.password)
		}
		for _, certificate := range certificates {
			s.add("CERTIFICATE", certificate.Raw)
		}
		return err
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return err
	}
	// keytool mixes trusted certificates with the chain, so start at the key and follow the issuers.
	public := signer.Public().(interface{ Equal(crypto.PublicKey) bool })
	i := slices.IndexFunc(certificates, func(c *x509.Certificate) bool { return public.Equal(c.PublicKey) })
	for i >= 0 {
		last := certificates[i]
		s.add("CERTIFICATE", last.Raw)
		certificates = slices.DeleteFunc(certificates, last.Equal)
		i = slices.IndexFunc(certificates, func(c *x509.Certificate) bool { return last.CheckSignatureFrom(c) == nil })
	}
	return s.addKey(key)
}
