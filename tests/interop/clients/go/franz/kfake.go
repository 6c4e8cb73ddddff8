package main

import (
	"fmt"
	"io"
	"os"

	"github.com/twmb/franz-go/pkg/kfake"
)

// serveKfake starts three brokers of kfake, prints an address, and serves until standard input ends.
func serveKfake() {
	cluster := must(kfake.NewCluster(kfake.NumBrokers(3)))
	defer cluster.Close()
	fmt.Println(cluster.ListenAddrs()[0])
	must(io.Copy(io.Discard, os.Stdin))
}
