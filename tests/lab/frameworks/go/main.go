package main

import (
	"database/sql"
	"fmt"
	"net/http"
	"os"

	_ "github.com/lib/pq"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	database := must(sql.Open("postgres", os.Getenv("DATABASE_URL")))
	if len(os.Args) > 1 {
		must(database.Exec("CREATE TABLE IF NOT EXISTS notes (text text)"))
		return
	}
	http.HandleFunc("/ready", func(http.ResponseWriter, *http.Request) {})
	http.Handle("/files/", http.StripPrefix("/files/", http.FileServer(http.Dir("/data"))))
	http.HandleFunc("/{$}", func(response http.ResponseWriter, request *http.Request) {
		if request.Method == "POST" {
			must(database.Exec("INSERT INTO notes VALUES ($1)", request.FormValue("text")))
			must(0, os.WriteFile("/data/"+request.FormValue("text"), []byte("stored"), 0o644))
		}
		var notes string
		must(0, database.QueryRow("SELECT coalesce(string_agg(' ' || text || '=done', '' ORDER BY text), '') FROM notes").Scan(&notes))
		fmt.Fprint(response, "release 1:", notes)
	})
	panic(http.ListenAndServe(os.Getenv("LISTEN"), nil))
}
