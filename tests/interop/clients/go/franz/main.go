// franz-go for tests: `franz registry URL` (registry.go), `franz share BROKERS GROUP TOPIC` (share.go),
// `franz site BROKERS JOURNAL` (site.go), and `franz kfake` (kfake.go).
package main

import (
	"log"
	"os"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func main() {
	if os.Args[1] == "share" {
		share(os.Args[2], os.Args[3], os.Args[4])
	} else if os.Args[1] == "site" {
		site(os.Args[2], os.Args[3])
	} else if os.Args[1] == "kfake" {
		serveKfake()
	} else {
		registry(os.Args[2])
	}
}
