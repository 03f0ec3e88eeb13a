// The calls that older versions of franz-go lack.
package main

import "github.com/twmb/franz-go/pkg/kgo"

func init() { consumerProtocol = kgo.ServerSideBalancer() }
