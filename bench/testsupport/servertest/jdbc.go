package servertest

import (
	"cmp"
	"net/url"
	"path/filepath"
	"testing"

	"github.com/jackc/pgx/v5"
)

// postgresSocket is the socket name for the default port.
const postgresSocket = ".s.PGSQL.5432"

// JDBCURL returns the URL with which a [Java] program reaches the schema of a DSN from [Postgres] or [NewPostgres].
// It fails the test if the DSN is invalid.
func JDBCURL(tb testing.TB, dsn string) string {
	tb.Helper()
	config, err := pgx.ParseConfig(dsn)
	must(tb, err)
	return "jdbc:postgresql://localhost/" + config.Database + "?" + url.Values{
		"user":          {config.User},
		"currentSchema": {cmp.Or(config.RuntimeParams["search_path"], "public")},
		// The driver cannot open a Unix socket by itself.
		"socketFactory":    {"org.newsclub.net.unix.AFUNIXSocketFactory$FactoryArg"},
		"socketFactoryArg": {filepath.Join(config.Host, postgresSocket)},
	}.Encode()
}
