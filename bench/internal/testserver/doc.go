// Package testserver starts private Redis and Postgres servers for tests.
//
// [Redis] and [Postgres] return an empty database on a server shared by the test binary. Tests
// that kill or pause a server use [NewRedis] or [NewPostgres]. Servers listen only on a Unix
// socket, and are removed even if the test binary crashes.
//
// Under -short these functions skip the test. Otherwise a missing server fails the test. Run
// .ci/services to install both. [Launch] runs any other server with the same cleanup.
package testserver
