// Package demo is the small application that labs run as their service: `cllab app`.
package demo
