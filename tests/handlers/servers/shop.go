// Redeems a coupon in several ways, at the PostgreSQL or MariaDB of DATABASE_URL. POST /ROUTE/USER.
package main

import (
	"database/sql"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/lib/pq"
)

var (
	db        *sql.DB
	parameter = "$1"
	mutex     sync.Mutex
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func redeem(user, lock string) bool {
	transaction := must(db.Begin())
	var owner sql.NullString
	must(0, transaction.QueryRow("SELECT owner FROM coupon "+lock).Scan(&owner))
	if !owner.Valid {
		must(transaction.Exec("UPDATE coupon SET owner = "+parameter, user))
	}
	must(0, transaction.Commit())
	return !owner.Valid
}

func audit(user string) {
	must(db.Exec("INSERT INTO audit VALUES ("+parameter+")", user))
}

func handle(response http.ResponseWriter, request *http.Request) {
	route, user, _ := strings.Cut(request.URL.Path[1:], "/")
	lock := "FOR UPDATE"
	if strings.HasSuffix(route, "racy") || route == "mutex" {
		lock = ""
	}
	if route == "mutex" {
		mutex.Lock()
		defer mutex.Unlock()
	}
	if strings.HasPrefix(route, "parallel") {
		done := make(chan bool)
		go func() { audit(user); done <- true }()
		must(db.Exec("SELECT count(*) FROM prices"))
		<-done
	}
	fmt.Fprint(response, redeem(user, lock))
	if route == "late" {
		time.AfterFunc(5*time.Millisecond, func() { audit(user) })
	}
}

func main() {
	address := must(url.Parse(os.Getenv("DATABASE_URL")))
	if address.Scheme == "mysql" {
		parameter = "?"
		db = must(sql.Open("mysql", fmt.Sprintf("%s@tcp(%s)%s", address.User, address.Host, address.Path)))
	} else {
		db = must(sql.Open("postgres", address.String()+"?sslmode=disable"))
	}
	db.SetMaxOpenConns(must(strconv.Atoi(os.Getenv("POOL"))))
	log.Fatal(http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), http.HandlerFunc(handle)))
}
