module dscheck-benchmark-bbolt

go 1.27

require go.etcd.io/bbolt v1.5.1

require golang.org/x/sys v0.51.0 // indirect
