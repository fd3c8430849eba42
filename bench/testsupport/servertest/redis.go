//go:build unix

package servertest

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// redisDatabases limits the number of tests that can use the shared server concurrently.
const redisDatabases = 64

var sharedRedis struct {
	once   sync.Once
	server *Server
	err    error
	free   chan int
}

// Redis returns the URL of an empty database on the shared server, which has no persistence or
// eviction.
func Redis(tb testing.TB) (url string) {
	tb.Helper()
	skipIfQuick(tb)
	s := &sharedRedis
	s.once.Do(func() {
		s.server, s.err = startRedis("--databases", fmt.Sprint(redisDatabases))
		s.free = make(chan int, redisDatabases)
		for database := range redisDatabases {
			s.free <- database
		}
	})
	if s.err != nil {
		tb.Fatal(s.err)
	}
	database := <-s.free
	tb.Cleanup(func() {
		if _, err := redisCommand(s.server.socket(), fmt.Sprintf("SELECT %d", database), "FLUSHDB"); err != nil {
			tb.Errorf("redis: empty database %d: %v", database, err)
			return // do not reuse a dirty database
		}
		s.free <- database
	})
	return fmt.Sprintf("unix://%s?db=%d", s.server.socket(), database)
}

// NewRedis starts a server for one test, with settings such as "--appendonly",
// "yes". Without them it is in memory only and evicts nothing.
func NewRedis(tb testing.TB, settings ...string) *Server {
	tb.Helper()
	skipIfQuick(tb)
	server, err := startRedis(settings...)
	if err != nil {
		tb.Fatal(err)
	}
	server.own(tb)
	return server
}

const redisSocket = "redis.sock"

func startRedis(settings ...string) (server *Server, err error) {
	path, err := find("redis-server")
	if err != nil {
		return nil, err
	}
	server = new(Server)
	if err := server.prepare(nil, redisSocket); err != nil {
		return nil, err
	}
	socket := server.socket()
	server.address = "unix://" + socket
	server.program = program{
		name: "redis-server", path: path,
		args: append([]string{
			"--port", "0", "--unixsocket", socket, "--unixsocketperm", "700", "--dir", server.dir,
			"--daemonize", "no", "--save", "", "--appendonly", "no",
		}, settings...),
		stop: syscall.SIGTERM, abort: syscall.SIGKILL,
		ready: func() error {
			_, err := redisCommand(socket, "PING")
			return err
		},
	}
	return server, server.begin()
}

func (s *Server) socket() string { return filepath.Join(s.dir, redisSocket) }

// redisCommand sends inline commands and returns the last reply. It supports only simple-string
// replies.
func redisCommand(socket string, commands ...string) (reply string, err error) {
	conn, err := net.DialTimeout("unix", socket, time.Second)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(10 * time.Second)); err != nil {
		return "", err
	}
	buffer := make([]byte, 256)
	for _, command := range commands {
		if _, err := fmt.Fprintf(conn, "%s\r\n", command); err != nil {
			return "", err
		}
		n, err := conn.Read(buffer)
		if err != nil {
			return "", err
		}
		reply = strings.TrimSpace(string(buffer[:n]))
		if !strings.HasPrefix(reply, "+") {
			return "", fmt.Errorf("redis: %s: %s", command, reply)
		}
	}
	return reply, nil
}
