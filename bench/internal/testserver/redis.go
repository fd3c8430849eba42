//go:build unix

package testserver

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

// redisDatabases is how many databases the shared server has, and so how many tests
// can use it at once. The server expires keys of only a few databases at a time.
const redisDatabases = 64

var sharedRedis struct {
	once   sync.Once
	server *Server
	why    error // not found
	err    error // found, but did not start
	free   chan int
}

// Redis returns the URL of an empty database on the server of this test binary. It
// is in memory only and evicts nothing.
func Redis(tb testing.TB) (url string) {
	tb.Helper()
	s := &sharedRedis
	s.once.Do(func() {
		s.server, s.why, s.err = startRedis("--databases", fmt.Sprint(redisDatabases))
		s.free = make(chan int, redisDatabases)
		for database := range redisDatabases {
			s.free <- database
		}
	})
	failed(tb, s.why, s.err)
	database := <-s.free
	tb.Cleanup(func() {
		if _, err := redisCommand(s.server.socket(), fmt.Sprintf("SELECT %d", database), "FLUSHDB"); err != nil {
			tb.Errorf("redis: empty database %d: %v", database, err)
			return // and never use it again
		}
		s.free <- database
	})
	return fmt.Sprintf("unix://%s?db=%d", s.server.socket(), database)
}

// NewRedis starts a server for one test, with settings such as "--appendonly",
// "yes". Without them it is in memory only and evicts nothing.
func NewRedis(tb testing.TB, settings ...string) *Server {
	tb.Helper()
	server, why, err := startRedis(settings...)
	failed(tb, why, err)
	server.own(tb)
	return server
}

const redisSocket = "redis.sock"

func startRedis(settings ...string) (server *Server, why, err error) {
	path, why := find("redis-server")
	if why != nil {
		return nil, why, nil
	}
	server = new(Server)
	if err := server.place(nil, redisSocket); err != nil {
		return nil, nil, err
	}
	socket := server.socket()
	server.address = "unix://" + socket
	server.program = program{
		name: "redis-server", path: path,
		args: append([]string{
			"--port", "0", "--unixsocket", socket, "--unixsocketperm", "700", "--dir", server.folder,
			"--daemonize", "no", "--save", "", "--appendonly", "no",
		}, settings...),
		stop: syscall.SIGTERM, orphan: syscall.SIGKILL,
		ready: func() error {
			_, err := redisCommand(socket, "PING")
			return err
		},
	}
	return server, nil, server.begin()
}

// socket is the path of a Redis server's socket.
func (s *Server) socket() string { return filepath.Join(s.folder, redisSocket) }

// redisCommand sends commands one after the other and returns the last reply. It
// speaks only as much of the protocol as these need: one line each way.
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
