// Serves the configurations of Go; see ../configurations.toml and ../remedies.toml.
//
// usage: app PORT CERTIFICATE CONFIGURATION...
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"database/sql"
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"slices"
	"time"

	_ "github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgxpool"
	_ "github.com/lib/pq"
	"github.com/redis/go-redis/v9"
)

const (
	insert  = "insert into writes values (1)"
	timeout = 2 * time.Second
	workers = 16
)

// A writer does not get the request's context, with which the caller's timeout would be a remedy for all of them.
type writer func(context.Context) error

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// Without a limit, the backlog of one configuration would delay the others when the store is back.
func limited(write writer) writer {
	busy := make(chan struct{}, workers)
	return func(ctx context.Context) error {
		select {
		case busy <- struct{}{}:
			defer func() { <-busy }()
			return write(ctx)
		default:
			return errors.New("all workers are busy")
		}
	}
}

func withDeadline(limit time.Duration, write writer) writer {
	return func(parent context.Context) error {
		ctx, cancel := context.WithTimeout(parent, limit)
		defer cancel()
		return write(ctx)
	}
}

func withPgx(options string) writer {
	pool := must(pgxpool.New(context.Background(), "postgres://app:app@pg/app?pool_max_conns=10&"+options))
	return func(ctx context.Context) error {
		_, err := pool.Exec(ctx, insert)
		return err
	}
}

func withMySQL(options string) writer {
	return withSQL("mysql", "app:app@tcp(mysql)/app?"+options)
}

func withSQL(driver, url string) writer {
	pool := must(sql.Open(driver, url))
	pool.SetMaxOpenConns(10)
	pool.SetMaxIdleConns(10)
	return func(ctx context.Context) error {
		_, err := pool.ExecContext(ctx, insert)
		return err
	}
}

func withRedis(options *redis.Options) writer {
	client := redis.NewClient(options)
	return func(ctx context.Context) error { return client.Incr(ctx, "writes").Err() }
}

func main() {
	port, certificate, chosen := os.Args[1], os.Args[2], os.Args[3:]
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(certificate)))
	configurations := map[string]func() writer{
		"pg_pgx":      func() writer { return withPgx("sslmode=disable") },
		"pg_pgx_full": func() writer { return withPgx("sslmode=disable&pool_min_conns=10") },
		"pg_pgx_tls": func() writer {
			return withDeadline(timeout, withPgx("sslmode=verify-full&sslrootcert="+certificate+
				"&connect_timeout=2&target_session_attrs=read-write"))
		},
		"pg_pgx_remedy": func() writer {
			return withDeadline(10*time.Second, withPgx("sslmode=disable&connect_timeout=5&"+os.Getenv("REMEDY_PGX")))
		},
		"pg_pq_remedy": func() writer {
			return withSQL("postgres", "postgres://app:app@pg/app?sslmode=disable&"+os.Getenv("REMEDY_LIB_PQ"))
		},
		"mysql_go_remedy": func() writer { return withMySQL(os.Getenv("REMEDY_GO_SQL_DRIVER")) },
		"mysql_go":        func() writer { return withMySQL("") },
		"mysql_go_reject": func() writer { return withMySQL("rejectReadOnly=true") },
		"mysql_go_timeouts": func() writer {
			return withMySQL("rejectReadOnly=true&timeout=2s&readTimeout=2s&writeTimeout=2s")
		},
		"redis_go": func() writer { return withRedis(&redis.Options{Addr: "redis:6379"}) },
		"redis_go_tls": func() writer {
			return withRedis(&redis.Options{Addr: "redis:6380", TLSConfig: &tls.Config{RootCAs: roots},
				DialTimeout: timeout, ReadTimeout: timeout, WriteTimeout: timeout})
		},
	}
	for name, open := range configurations {
		if !slices.Contains(chosen, name) {
			continue
		}
		write := limited(open())
		for err := write(context.Background()); err != nil; err = write(context.Background()) {
			log.Println(name, err)
			time.Sleep(time.Second)
		}
		http.HandleFunc("GET /"+name, func(response http.ResponseWriter, _ *http.Request) {
			if err := write(context.Background()); err != nil {
				http.Error(response, err.Error(), http.StatusServiceUnavailable)
				return
			}
			io.WriteString(response, "ok")
		})
	}
	log.Fatal(http.ListenAndServe(":"+port, nil))
}
