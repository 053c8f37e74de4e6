package http

import "testing"

func BenchmarkHostOfTheDataPort(b *testing.B) {
	g := new(Server).newDataGate(Defaults())
	for _, host := range []string{"127.0.0.1:7400", "localhost:7400", "edge:7400"} {
		b.Run(host, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if !g.knows(host) {
					b.Fatal("refused")
				}
			}
		})
	}
}
